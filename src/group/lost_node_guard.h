#pragma once
// Stops a node that a recovery has declared lost (quorum_recovery.h). The node keeps its data.
//
// A minority has made that decision, so the node obeys only if its own cluster does not work.
//
// Invariants:
//   1. The node stops only if it has had no leader for ten election timeouts after a refusal.
//   2. A node that is refused at its start does not campaign until it has found a leader. So lost nodes that return
//      together do not continue the old cluster.
//   3. Nothing is stored. If the recovered members are stopped, the node starts as usual.
// Owned by the host, on the node's loop.

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "base/result.h"
#include "group/host_context.h"

namespace quorate::group {

class LostNodeGuard {
 public:
  /// `has_leader` tells whether the membership group has one.
  LostNodeGuard(HostContext& node, std::function<bool()> has_leader, std::function<void(const Error&)> stop)
      : node_(node), has_leader_(std::move(has_leader)), stop_(std::move(stop)) {}

  /// Call it for each peer::RefusalCode::declared_lost. They repeat with each attempt to connect.
  void on_refused(const std::string& reason) {
    if (reason_.empty()) {
      reason_ = reason;
      stop_at_ = node_.clock.now() + kElectionTimeoutsToStop * node_.history.election_timeout;
    }
    node_.may_be_lost = node_.may_be_lost || node_.history.is_listening;
    check(0);
  }

 private:
  static constexpr int kElectionTimeoutsToStop = 10;

  void check(std::uint64_t) {
    if (has_leader_()) {
      reason_.clear();
      node_.may_be_lost = false;
      timer_.cancel();
    } else if (node_.clock.now() < stop_at_) {
      timer_.arm(node_.clock.now() + node_.history.heartbeat_interval);
    } else {
      stop_at_ = Instant::max();
      stop_({ErrorCode::foreign, reason_ + ". Its data is kept; to reuse this machine, move the data "
                                           "directory aside, and join as a new member"});
    }
  }

  HostContext& node_;
  const std::function<bool()> has_leader_;
  const std::function<void(const Error&)> stop_;
  std::string reason_;  ///< empty unless the node was refused since it last had a leader
  Instant stop_at_;
  env::Timer timer_{node_.loop, Callback<>::to<&LostNodeGuard::check>(this)};
};

}  // namespace quorate::group
