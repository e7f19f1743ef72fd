#pragma once
// Answers clients' reads from the tree. Watches are not set here.
//
// Pure functions.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "zookeeper/tree/access.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/tree.h"

namespace quorate::znode {

/// Of an answer that may have many nodes. ZooKeeper's clients take 4 MiB.
inline constexpr std::size_t kMaxReadBytes = 16U << 20;

struct ReadResult {
  ErrorCode error = ErrorCode::ok;
  std::string body{};  ///< as on the wire, behind the header
  ByteView path{};     ///< in the request
  bool wants_watch = false;
  std::uint64_t visited = 0;  ///< nodes that were looked at and are not in the body
};

/// How a multiRead says that one of its reads has failed. ZooKeeper's clients expect a record of the error. ClickHouse
/// expects the failed operation without a response, as from its Keeper.
enum class ReadErrors : std::uint8_t { as_zookeeper, as_keeper };

/// True for what execute_read() can answer.
[[nodiscard]] bool is_read(std::int32_t operation);

[[nodiscard]] ReadResult execute_read(const Tree& tree, Operation operation, ByteView body, const Caller& caller,
                                      std::int64_t session, ReadErrors errors = ReadErrors::as_zookeeper);

}  // namespace quorate::znode
