#pragma once
// A member's side of `quorate user reset-root-password`. It takes requests from its data directory, and no port leads
// here. The change is an ordinary command in the log, so all replicas apply it at the same index.
//
// Every request gets a record in the audit log. Owned by the service, on the loop. Destroy it before the KvService.

#include <cstdint>
#include <optional>

#include "env/timer.h"
#include "etcd/api/audit_record.h"
#include "etcd/hosting/password_reset_files.h"
#include "etcd/service/kv_service.h"
#include "server/hosted_service.h"

namespace quorate::etcd {

class PasswordReset {
 public:
  PasswordReset(const server::ServiceContext& context, KvService& service);
  ~PasswordReset();
  PasswordReset(const PasswordReset&) = delete;
  PasswordReset& operator=(const PasswordReset&) = delete;

 private:
  void poll(std::uint64_t);
  void on_read_index(std::uint64_t, const service::Response& round);
  void on_applied(std::uint64_t, const service::Response& response);
  void finish(const AuditResult& result);
  void audit(const AuditResult& result);

  const server::ServiceContext& context_;
  KvService& service_;
  const PasswordResetFiles files_;
  env::Timer timer_;
  std::optional<ResetRequest> request_;  ///< the one in progress
  Instant deadline_;
  Ticket ticket_ = 0;
};

}  // namespace quorate::etcd
