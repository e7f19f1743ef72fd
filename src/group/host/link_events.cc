#include "group/host/link_events.h"

#include <iterator>

namespace quorate::group {

void LinkEvents::add(NodeId node, Incarnation incarnation, bool is_up) {
  std::erase_if(events_, [&](const Event& event) { return event.node == node && event.is_up == is_up; });
  events_.push_back({.number = ++last_number_, .node = node, .incarnation = incarnation, .is_up = is_up});
  for (const auto& [group, hosted] : groups_.all()) {
    behind_.try_emplace(behind_.end(), group, last_number_);
  }
  notify_slice(GroupId());
  if (behind_.empty() || is_slicing_) {
    return;
  }
  // Notify the remaining groups starting at a random one, so that the followers of a failed leader rarely start the
  // same election at the same time.
  const auto skipped = static_cast<std::ptrdiff_t>(node_.entropy.between(0, behind_.size() - 1));
  next_ = std::next(behind_.begin(), skipped)->first;
  node_.traces.trace({"group.link_event_in_slices", node.value(), behind_.size()});
  arm();
}

void LinkEvents::catch_up(GroupId group) {
  const auto behind = behind_.extract(group);
  const HostedGroups::Hosted* hosted = behind.empty() ? nullptr : groups_.find(group);
  if (hosted == nullptr) {
    return;
  }
  // Iterate over a copy, because a replica that sends a message may cause another link event.
  for (const Event& event : std::vector(events_)) {
    if (event.number < behind.mapped()) {
      continue;
    }
    if (event.is_up) {
      hosted->runtime->on_peer_up(event.node, event.incarnation);
    } else {
      hosted->runtime->on_peer_down(event.node, event.incarnation);
    }
  }
}

GroupId LinkEvents::notify_slice(GroupId first) {
  std::size_t awake = 0;
  for (std::size_t notified = 0; notified < kMaxSliceGroups && awake < kSliceGroups && !behind_.empty(); ++notified) {
    const auto found = behind_.lower_bound(first);
    first = (found == behind_.end() ? behind_.begin() : found)->first;
    catch_up(first);
    const HostedGroups::Hosted* hosted = groups_.find(first);
    awake += hosted != nullptr && hosted->runtime->is_awake() ? 1U : 0U;
  }
  return first;
}

void LinkEvents::on_timer(std::uint64_t) {
  next_ = notify_slice(next_);
  is_slicing_ = false;
  if (!behind_.empty()) {
    arm();
  }
}

void LinkEvents::arm() {
  is_slicing_ = true;
  timer_.arm(node_.clock.now() + kSliceInterval);
}

}  // namespace quorate::group
