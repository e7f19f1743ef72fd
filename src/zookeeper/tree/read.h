#pragma once
// Serves client reads from the tree. Watches are not set here.
//
// Pure functions.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::tree {

class LongResponse;

/// The size limit for the parts of a response that are built in one step rather than in slices: the result of a
/// recursive list, and the short fields of a multiRead.
inline constexpr std::size_t kMaxReadBytes = 16U << 20;

/// A placeholder for a potentially long part of a response. A LongResponse fills it in later.
struct Gap {
  static constexpr std::size_t kBytes = 256;  ///< estimated memory use of one Gap, including bookkeeping
  enum class Kind : std::uint8_t {
    data,   ///< the data of one node
    names,  ///< a vector of the children's names; `stats` and `child_data` also have one element per child
    stats,
    child_data,
    paths,  ///< a vector of the session's ephemeral paths that start with `text`
    /// A permission check. If the caller may not read every child, `text` replaces the checked part of the body. If
    /// `text` is empty, the whole read fails.
    check,
  };
  Kind kind = Kind::data;
  std::size_t at = 0;                  ///< offset in the body
  std::int64_t id = 0;                 ///< depending on `kind`: the id of the znode, its parent, or the session
  NodeIndex first = kNoNode;           ///< the first znode whose content fills this gap in the response
  std::optional<bool> is_ephemeral{};  ///< child filter; true: ephemeral only, false: non-ephemeral only, unset: all
  std::string text{};
  std::size_t checked_bytes = 0;  ///< for Kind::check: the number of body bytes from `at` on that the check covers
  std::size_t checked_gaps = 0;   ///< for Kind::check: the number of following Gaps that the permission check covers
  // The remaining fields are set when the response's size is computed.
  std::uint32_t count = 0;
  bool is_refused = false;
};

struct ReadResult {
  ErrorCode error = ErrorCode::ok;
  std::string body{};  ///< as on the wire, after the header
  ByteView path{};     ///< points into the request
  bool wants_watch = false;
  std::uint64_t visited = 0;                  ///< number of znodes that the read visited but did not return
  std::vector<Gap> gaps{};                    ///< parts of `body` still to be built; empty once execute_read() returns
  std::shared_ptr<LongResponse> long_body{};  ///< if set, used instead of `body`; it may still fail with an error
};

/// How a multiRead reports a failed read. ZooKeeper clients expect an error record. ClickHouse expects the header of
/// the failed operation without a body, as Keeper sends it.
enum class ReadErrors : std::uint8_t { as_zookeeper, as_keeper };

/// True for the operations that execute_read() supports.
[[nodiscard]] bool is_read(std::int32_t operation);

/// A cheap estimate of the size of a read's response. 0 for other operations.
[[nodiscard]] std::size_t expected_response_bytes(const Tree& tree, Operation operation, ByteView body);

/// Executes a read request, given its wire `body`. Must not be called while a transaction is partly applied.
[[nodiscard]] ReadResult execute_read(const Tree& tree, Operation operation, ByteView body, const Caller& caller,
                                      std::int64_t session, ReadErrors errors = ReadErrors::as_zookeeper);

}  // namespace quorate::zookeeper::tree
