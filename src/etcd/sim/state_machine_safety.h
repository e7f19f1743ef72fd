#pragma once
// I-03, I-07 State machine safety: all replicas apply the same changes at a revision, in every incarnation, and
// revisions have no gaps (Ongaro and Ousterhout 2014, figure 3). For every protocol. Also records the changelog that
// the history checkers read.

#include <map>

#include "etcd/sim/history.h"

namespace quorate::sim {

class StateMachineSafety {
 public:
  explicit StateMachineSafety(std::map<GroupId, History>& histories) : histories_(histories) {}

  /// Called when a replica has applied a revision.
  [[nodiscard]] std::string on_events(std::uint32_t node, GroupId group, std::int64_t revision,
                                      std::span<const etcd::store::Event> events) {
    const auto where = [&] {
      return "node " + std::to_string(node) + ", group " + std::to_string(group.value()) + ", revision " +
             std::to_string(revision);
    };
    Changes changes;
    for (const etcd::store::Event& event : events) {
      changes.push_back(change_of(event));
    }
    std::int64_t& last = last_[{node, group}];
    if (last != 0 && revision != last + 1) {
      return "revision " + std::to_string(last) + " is not followed by the next one at " + where();
    }
    last = revision;
    const auto [known, is_new] = histories_[group].changelog.try_emplace(revision, changes);
    if (!is_new && known->second != changes) {
      return "replicas executed different changes: " + where();
    }
    return {};
  }

  /// A snapshot replaced the state of a replica, which is at `revision` now.
  [[nodiscard]] std::string on_replaced(std::uint32_t node, GroupId group, std::int64_t revision) {
    std::int64_t& last = last_[{node, group}];
    if (revision < last) {
      return "a snapshot brought node " + std::to_string(node) + ", group " + std::to_string(group.value()) +
             " back from revision " + std::to_string(last) + " to " + std::to_string(revision);
    }
    last = revision > 1 ? revision : last;  // revision 1 is the empty store
    return {};
  }

  void on_process_ended(std::uint32_t node) {
    std::erase_if(last_, [&](const auto& item) { return item.first.first == node; });
  }

 private:
  std::map<GroupId, History>& histories_;
  std::map<std::pair<std::uint32_t, GroupId>, std::int64_t> last_;
};

}  // namespace quorate::sim
