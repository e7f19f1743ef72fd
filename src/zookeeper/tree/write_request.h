#pragma once
// The wire format of client requests that change the tree.
//
// These are value types. Their views point into the request's bytes.

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/stat.h"

namespace quorate::zookeeper::tree {

/// ZooKeeper's CreateMode.
enum class CreateMode : std::int32_t {
  persistent = 0,
  ephemeral = 1,
  persistent_sequential = 2,
  ephemeral_sequential = 3,
  container = 4,
  persistent_with_ttl = 5,
  persistent_sequential_with_ttl = 6,
};
inline constexpr std::int32_t kLastCreateMode = 6;

struct WriteRequest {
  Operation operation = Operation::check;
  ByteView path;
  std::optional<ByteView> data{};
  ByteView acl{};             ///< a vector of ACL records
  std::int32_t flags = 0;     ///< a CreateMode, not yet validated
  std::int64_t ttl_ms = -1;   ///< -1: the request has no TTL
  std::int32_t version = -1;  ///< the expected version; -1: any
  std::uint32_t limit = 0;    ///< for `erase_recursive`: the maximum number of nodes to erase
  Stat stat{};                ///< for `check_stat`: the expected stat; -1 in a field: any value

  [[nodiscard]] bool is_create() const;
};

/// Reads one request, standalone or from a multi. Check `in.ok()` afterwards.
[[nodiscard]] WriteRequest read_write_request(Operation operation, JuteReader& in);

/// True for the operations that change the tree as standalone requests.
[[nodiscard]] bool is_write(std::int32_t operation);
/// True for the operations that a multi may contain.
[[nodiscard]] bool is_allowed_in_multi(std::int32_t operation);

/// The header that precedes each operation in a multi request or response. A final header with `is_last` ends the list.
struct MultiHeader {
  std::int32_t type = -1;
  bool is_last = false;
  std::int32_t error = -1;
  [[nodiscard]] static MultiHeader read(JuteReader& in);
  void write(JuteWriter& out) const;
};

}  // namespace quorate::zookeeper::tree
