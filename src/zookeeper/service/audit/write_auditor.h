#pragma once
// Reports the writes of this member's clients to ZnodeConfig::on_audit (docs/internals/design/security.md).
//
// Invariants:
//   1. A change is reported from the tree's own list of changes, when it is applied. The client may have left.
//   2. A write that may be in a log, and that this member does not apply in time, is reported as `unknown`.
//   3. Only a client with permissions can cause a report of the kind `effect`.
// Owned by the service, on the loop. It does not exist while the audit log is disabled.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "service/audit/abandoned_writes.h"
#include "service/engine/request_engine.h"
#include "zookeeper/service/audit/audited_write.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {

class WriteAuditor {
 public:
  /// A client's request, without its header.
  struct Write {
    std::int64_t session = 0;
    std::shared_ptr<const std::string> identities;
    std::int32_t operation = 0;
    Buffer body;
  };

  using Report = std::function<void(const AuditedWrite&)>;

  WriteAuditor(service::EngineContext& context, service::RequestEngine& engine, const tree::Store& store,
               bool skips_acl, Report report);
  /// Reports the abandoned writes as `unknown`.
  ~WriteAuditor() { abandoned_.give_up_all(); }

  // ---- from the store, for the commands of all members
  void on_write(const group::RequestOrigin& origin, const tree::WriteCommand& write, const tree::Reply& reply) const;
  /// As in ZooKeeper, every member reports these, because a session may end without any client.
  void on_ephemeral_deleted(std::int64_t session, std::int64_t zxid, ByteView path) const;
  void on_command_applied(const group::RequestOrigin& origin);

  // ---- from the connections
  /// Call it before the request engine abandons `ticket`.
  void on_abandoned(Ticket ticket, Write write);
  /// For a request that has ended outside the log: a write that this member has refused, or a `reconfig`.
  void on_ended(const Write& write, AuditedWrite::Result result) const;

 private:
  [[nodiscard]] bool is_own(const group::RequestOrigin& origin) const;

  const service::EngineContext& context_;
  service::RequestEngine& engine_;
  const tree::Store& store_;
  const bool skips_acl_;
  const Report report_;
  service::AbandonedWrites<Write> abandoned_;
};

}  // namespace quorate::zookeeper
