#pragma once
// Tracks whether clients read from this replica. Its core then asks the leader not to defer appends
// (consensus::LocalReaders).
//
// Invariant: the timer is armed exactly while the replica counts as having local readers.
// A part of a ReplicaImpl.

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "base/callback.h"
#include "env/timer.h"
#include "group/group_events.h"
#include "group/host_context.h"

namespace quorate::group {

class ReaderTracker {
 public:
  /// `may_have_changed` asks for a later call of take_change().
  ReaderTracker(bool is_enabled, HostContext& node, GroupEvents& events, Callback<> may_have_changed)
      : node_(node), events_(events), may_have_changed_(may_have_changed), is_enabled_(is_enabled) {}

  void on_read() {
    was_read_ = true;
    if (!timer_.is_armed() && is_enabled_) {
      on_timer(0);
    }
  }
  void stop() {
    is_enabled_ = false;
    timer_.cancel();
  }

  [[nodiscard]] bool has_readers() const { return timer_.is_armed(); }
  /// Returns has_readers(), if that has changed since the last call.
  [[nodiscard]] std::optional<bool> take_change() {
    const bool now = has_readers();
    return now != std::exchange(reported_, now) ? std::optional(now) : std::nullopt;
  }

 private:
  /// After a whole period of this length without a local read, the replica has no local readers.
  static constexpr Duration kPeriod = std::chrono::minutes(1);

  void on_timer(std::uint64_t /*tag*/) {
    if (std::exchange(was_read_, false) || events_.has_local_readers()) {
      timer_.arm(node_.clock.now() + kPeriod);
    }
    may_have_changed_();
  }

  HostContext& node_;
  GroupEvents& events_;
  Callback<> may_have_changed_;
  env::Timer timer_{node_.loop, Callback<>::to<&ReaderTracker::on_timer>(this)};
  bool is_enabled_;
  bool was_read_ = false;  ///< since the timer was armed
  bool reported_ = false;
};

}  // namespace quorate::group
