#pragma once
// Notifies the replicas of a node that a link went up or down. With many groups it does so in slices, because each
// replica may react with an election or a probe.
//
// Invariants:
// 1. The groups of the first slice, those with the lowest ids, are notified immediately.
// 2. A replica gets events in order. It may miss an event only if it gets a later one of the same kind for the same
//    node.
// 3. Every replica is notified about every node, so its core knows the link of a member that is added later.
// Owned by the router, on the node's loop.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "env/timer.h"
#include "group/host/hosted_groups.h"
#include "group/host_context.h"

namespace quorate::group {

class LinkEvents {
 public:
  /// A slice ends after kSliceGroups groups that are awake afterwards, or after kMaxSliceGroups groups. Most ranges
  /// stay quiesced when a node fails, because another node leads them.
  static constexpr std::size_t kSliceGroups = 256;
  static constexpr std::size_t kMaxSliceGroups = 4 * kSliceGroups;
  static constexpr Duration kSliceInterval = std::chrono::milliseconds(10);

  LinkEvents(HostContext& node, const HostedGroups& groups) : node_(node), groups_(groups) {}

  void add(NodeId node, Incarnation incarnation, bool is_up);
  /// Delivers the link events that the group has not received yet. Call it before passing a message to the group.
  void catch_up(GroupId group);
  /// Drops the group's pending events, because it has just received the current state of the links.
  void skip(GroupId group) { behind_.erase(group); }

 private:
  struct Event {
    std::uint64_t number = 0;
    NodeId node;
    Incarnation incarnation;
    bool is_up = false;
  };

  /// Notifies one slice of groups, starting at group `first`. Returns the group at which the next slice begins.
  GroupId notify_slice(GroupId first);
  void on_timer(std::uint64_t);
  void arm();

  HostContext& node_;
  const HostedGroups& groups_;
  std::vector<Event> events_;  ///< the last event of each node and kind, by ascending number
  std::uint64_t last_number_ = 0;
  std::map<GroupId, std::uint64_t> behind_;  ///< by group, the sequence number of its first undelivered event
  GroupId next_;
  bool is_slicing_ = false;  ///< groups are being notified in slices: `timer_` is armed, or its callback is running
  env::Timer timer_{node_.loop, Callback<>::to<&LinkEvents::on_timer>(this)};
};

}  // namespace quorate::group
