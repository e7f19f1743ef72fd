#pragma once
// Raises the cluster version (base/version.h) when all members have published that they allow a newer one.
// The version is stored in the replicated state of the key-value store (group 1). The leader checks whether it can be
// raised after its election, and whenever a member joins, leaves or publishes its attributes. Every replica reports a
// new version to its node, which from then on refuses to start with an older program.
// The version in use is never below the oldest one that a peer may run. The stored version is raised to that at once,
// unless a member holds it.
// Owned by the group's service, on the loop.

#include "base/version.h"
#include "env/timer.h"
#include "etcd/service/kv_context.h"
#include "etcd/store/command.h"
#include "service/engine/request_engine.h"

namespace quorate::etcd {

/// True if holds_unsupported_version() is true for a member.
[[nodiscard]] bool has_unsupported_hold(const store::Store& store);

class VersionMonitor {
 public:
  VersionMonitor(KvContext& context, service::RequestEngine& engine) : context_(context), engine_(engine) {}

  /// Raises the cluster version if all members allow it. Call it after any event that may have made that possible.
  void check();
  void shut_down() { retry_timer_.cancel(); }

 private:
  void report_stored_version();
  void raise_if_allowed();
  /// The minimum version of all members; 0 if one of them has published none.
  [[nodiscard]] Version lowest_of(const std::vector<NodeId>& members) const;
  void raise(Version version, std::vector<NodeId> members);
  void on_raised(std::uint64_t, const service::Response& response);
  void check_again(std::uint64_t) { check(); }

  KvContext& context_;
  service::RequestEngine& engine_;
  bool is_raising_ = false;  ///< a raise_version command is proposed but not applied yet
  env::Timer retry_timer_{context_.loop, Callback<>::to<&VersionMonitor::check_again>(this)};
};

}  // namespace quorate::etcd
