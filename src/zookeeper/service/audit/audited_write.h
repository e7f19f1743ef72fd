#pragma once
// The changes that a write has made or asks for, for the audit log. The operations have the names of
// https://zookeeper.apache.org/doc/current/zookeeperAuditLogs.html
//
// Value types. Their views are valid only during the call that receives them.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "service/audit/audit.h"
#include "zookeeper/tree/acl.h"

namespace quorate::zookeeper {

struct AuditEvent {
  std::string_view operation;
  ByteView path{};
  std::string_view type{};  ///< of a created znode
  tree::Acl acl{};          ///< for `setAcl`
  bool is_recursive = false;
  std::size_t descendants = 0;  ///< the znodes below `path` that a recursive deletion has deleted
  // The server lists of a `reconfig`.
  ByteView joining{};
  ByteView leaving{};
  ByteView new_members{};
};

struct AuditedWrite {
  enum class Result : std::uint8_t { success, failure, unknown };

  Result result = Result::success;
  service::AuditKind kind = service::AuditKind::effect;
  std::int64_t session = 0;  ///< 0 for the server's own writes
  ByteView identities{};     ///< see tree::Caller::encode(); empty if no client is known
  std::int64_t zxid = 0;     ///< 0 if the write has none, or it is not known
  std::vector<AuditEvent> events{};
};

}  // namespace quorate::zookeeper
