#pragma once
// etcd's corruption checks, on top of the node's consistency check: more comparisons, and the CORRUPT alarm.
//
//   --corrupt-check-time  The leader compares at this interval.
//   CompactHashCheck      The leader compares every --compact-hash-check-time, if the store was compacted.
//   InitialCorruptCheck   A member compares before it is ready.
//
// The alarm stops all writes, so only the first two enable it. It names the members that differ from a majority, or
// else member 0, as in etcd.
// Owned by the EtcdService, on the loop.

#include <cstdint>
#include <functional>
#include <set>

#include "env/timer.h"
#include "etcd/hosting/flags.h"
#include "etcd/service/kv_service.h"
#include "node/consistency/comparison_report.h"
#include "node/node.h"

namespace quorate::etcd {

class CorruptionCheck {
 public:
  /// Calls `ready` after the initial check, or at once if that is disabled.
  CorruptionCheck(const EtcdOptions& options, node::Node& node, KvService& service, std::function<void()> ready);
  ~CorruptionCheck() { service_.abandon(alarm_call_); }

 private:
  void on_initial_report(const node::ComparisonReport& report);
  void on_periodic(std::uint64_t);
  void on_compacted(std::uint64_t);
  void compare_if_leader();
  void on_verdict(const node::ComparisonReport& report);
  void raise_alarm(std::uint64_t);
  void on_alarm_response(std::uint64_t member, const service::Response& response);
  [[nodiscard]] Instant now() const { return node_.context().clock.now(); }

  const EtcdOptions& options_;
  node::Node& node_;
  KvService& service_;
  std::function<void()> ready_;  ///< set while the member waits for the initial check
  const Instant started_ = now();
  bool is_comparing_ = false;
  std::int64_t compared_compaction_ = 0;  ///< the last compacted revision with which all members agreed
  std::set<NodeId> unalarmed_;            ///< the members whose alarm is still to be raised
  Ticket alarm_call_ = 0;
  env::Timer periodic_timer_{node_.context().loop, Callback<>::to<&CorruptionCheck::on_periodic>(this)};
  env::Timer compacted_timer_{node_.context().loop, Callback<>::to<&CorruptionCheck::on_compacted>(this)};
  env::Timer alarm_timer_{node_.context().loop, Callback<>::to<&CorruptionCheck::raise_alarm>(this)};
};

}  // namespace quorate::etcd
