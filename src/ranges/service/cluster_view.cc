#include "ranges/service/cluster_view.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "group/conditions/condition_monitor.h"

namespace quorate::ranges {
namespace {

constexpr std::size_t kRangesPerHeartbeat = 1024;
constexpr int kNodeHeartbeatsPerElectionTimeout = 50;  // upper limit on the heartbeat rate

}  // namespace

ClusterView::ClusterView(Context& context, RangeTableService& range_table, const LocalRanges& ranges)
    : context_(context),
      range_table_(range_table),
      ranges_(ranges),
      liveness_(context.now(), context.election_timeout, context.options.dead_after),
      timer_(context.loop, Callback<>::to<&ClusterView::send_heartbeats>(this)) {}

// ---- sending ------------------------------------------------------------------------------------------------

void ClusterView::set_serving(bool is_serving) {
  is_serving_ = is_serving;
  ++context_.changes;
  timer_.arm_no_later_than(context_.now());
}

void ClusterView::note(const LocalRange& range) {
  if (range.replica == nullptr || !range.state().is_uninitialized()) {
    uninitialized_.erase(range.id);
  } else if (uninitialized_.insert(range.id).second && uninitialized_.size() == 1) {
    // Tell the other nodes at once that this node has an uninitialized replica. They must know it before that replica
    // can help elect a leader that reports the range as healthy.
    timer_.arm_no_later_than(context_.now());
  }
}

void ClusterView::publish(const RangeHeartbeat& range_heartbeat) {
  const auto known = led_.find(range_heartbeat.range);
  if (known == led_.end() ? range_heartbeat.term.is_none() : known->second == range_heartbeat) {
    return;
  }
  if (range_heartbeat.term.is_none()) {
    led_.erase(known);
  } else {
    led_[range_heartbeat.range] = range_heartbeat;
  }
  take(context_.self, range_heartbeat);
  unsent_.insert(range_heartbeat.range);
  timer_.arm_no_later_than(context_.now() + context_.election_timeout / kNodeHeartbeatsPerElectionTimeout);
}

void ClusterView::publish(std::vector<Step> steps) {
  if (steps != steps_) {
    steps_ = std::move(steps);
    are_steps_unsent_ = true;
    ++context_.changes;
    timer_.arm_no_later_than(context_.now() + context_.election_timeout / kNodeHeartbeatsPerElectionTimeout);
  }
}

void ClusterView::send_heartbeats(std::uint64_t) {
  for (const NodeId node : context_.node.member_sync().members().status().membership.all_nodes()) {
    if (node != context_.self) {
      Peer& peer = peers_[node];
      send_to(node, peer);
      const NodeView::Health health = health_of(node);
      context_.changes += std::exchange(peer.health, health) == health ? 0U : 1U;
    }
  }
  for (const auto& [node, refusal] : context_.node.host().history().diverged_peers) {
    on_diverged(node);
  }
  note_conditions();
  unsent_.clear();
  are_steps_unsent_ = false;
  timer_.arm_no_later_than(context_.now() + context_.election_timeout);
}

void ClusterView::send_to(NodeId node, Peer& peer) {
  if (!range_table_.is_linked(node)) {
    peer.has_all = false;
    return;
  }
  NodeHeartbeat heartbeat{.incarnation = context_.incarnation,
                          .is_resync = !peer.has_all,
                          .is_serving = is_serving_,
                          .has_uninitialized_replicas = !uninitialized_.empty(),
                          .membership_term = membership_term(),
                          .is_sound = is_sound(),
                          .set_aside = set_aside_on(context_.self)};
  heartbeat.first_seen = heartbeat.is_sound ? peer.first_seen_here : Incarnation();
  const bool are_steps_due = are_steps_unsent_ || heartbeat.is_resync || steps_.empty();
  if (range_table_.is_leader() && are_steps_due) {
    heartbeat.steps = steps_;
  }
  std::vector<RangeHeartbeat> all;
  if (heartbeat.is_resync) {
    for (const auto& [range, range_heartbeat] : led_) {
      all.push_back(range_heartbeat);
    }
  } else {
    for (const RangeId range : unsent_) {
      const auto led = led_.find(range);
      all.push_back(led == led_.end() ? RangeHeartbeat{.range = range} : led->second);
    }
  }
  std::span<const RangeHeartbeat> rest = all;
  do {
    const std::span<const RangeHeartbeat> part = rest.first(std::min(rest.size(), kRangesPerHeartbeat));
    rest = rest.subspan(part.size());
    heartbeat.ranges.assign(part.begin(), part.end());
    heartbeat.sequence = ++peer.sent;
    peer.has_all = range_table_.send(node, heartbeat);
    heartbeat.is_resync = false;
    heartbeat.steps.reset();
  } while (peer.has_all && !rest.empty());
}

std::optional<std::uint64_t> ClusterView::heartbeat_about(RangeId range, NodeId node) const {
  if (node == context_.self) {
    return 0;
  }
  const auto peer = peers_.find(node);
  const bool is_sent = peer != peers_.end() && peer->second.has_all && !unsent_.contains(range);
  return is_sent ? std::optional(peer->second.sent) : std::nullopt;
}

void ClusterView::on_resync_request(NodeId from) {
  peers_[from].has_all = false;
  timer_.arm_no_later_than(context_.now() + context_.election_timeout / kNodeHeartbeatsPerElectionTimeout);
}

// ---- receiving ----------------------------------------------------------------------------------------------

void ClusterView::on_node_heartbeat(NodeId from, const NodeHeartbeat& heartbeat) {
  Peer& peer = peers_[from];
  const bool is_same_run = heartbeat.incarnation == peer.incarnation;
  if (is_same_run && heartbeat.sequence <= peer.received) {
    return;
  }
  const bool follows_on = is_same_run && peer.received != 0 && heartbeat.sequence == peer.received + 1;
  peer.received = heartbeat.is_resync || follows_on ? heartbeat.sequence : 0;
  if (peer.received == 0) {
    range_table_.send(from, ResyncRequest{});
  }
  if (!is_same_run) {
    on_resync_request(from);  // the peer has restarted, and needs a resync
  }
  peer.incarnation = heartbeat.incarnation;
  liveness_.on_heartbeat(from, context_.now(), heartbeat.is_serving);
  peer.has_uninitialized_replicas = heartbeat.has_uninitialized_replicas;
  peer.membership_term = heartbeat.membership_term;
  peer.first_seen_there = heartbeat.first_seen;
  context_.changes += std::exchange(peer.set_aside, heartbeat.set_aside) == heartbeat.set_aside ? 0U : 1U;
  if (peer.first_seen_here.is_none() && heartbeat.is_serving && heartbeat.is_sound && is_sound()) {
    peer.first_seen_here = heartbeat.incarnation;
  }
  const NodeView::Health health = health_of(from);
  context_.changes += std::exchange(peer.health, health) == health ? 0U : 1U;
  if (heartbeat.is_resync) {
    forget_leaderships_of(from);
    ++context_.changes;
  }
  for (const RangeHeartbeat& range_heartbeat : heartbeat.ranges) {
    take(from, range_heartbeat);
  }
  if (heartbeat.steps && from == range_table_.leader() && *heartbeat.steps != steps_) {
    steps_ = *heartbeat.steps;
    ++context_.changes;
  }
}

/// The terms of another history may be higher than those of the real leaders, which report again only after a change.
void ClusterView::on_diverged(NodeId node) {
  if (!forget_leaderships_of(node)) {
    return;
  }
  ++context_.changes;
  for (const auto& [other, peer] : peers_) {
    range_table_.send(other, ResyncRequest{});
  }
  for (const auto& [range, range_heartbeat] : led_) {
    take(context_.self, range_heartbeat);
  }
}

bool ClusterView::forget_leaderships_of(NodeId node) {
  bool has_led = false;
  for (auto& [range, reported] : reported_) {
    if (reported.leader == node) {
      reported.leader = NodeId();
      has_led = true;
    }
  }
  return has_led;
}

void ClusterView::take(NodeId from, const RangeHeartbeat& range_heartbeat) {
  if (range_table_.table().gone.contains(range_heartbeat.range)) {
    return;
  }
  ReportedRange& reported = reported_[range_heartbeat.range];
  if (range_heartbeat.term.is_none()) {
    reported.leader = reported.leader == from ? NodeId() : reported.leader;
  } else if (range_heartbeat.term >= reported.range_heartbeat.term || reported.leader.is_none()) {
    // The term is lower than that of the last leader if all replicas were rolled back.
    reported = {from, range_heartbeat};
    pending_here_.erase(range_heartbeat.range);
    if (std::ranges::count(range_heartbeat.pending, context_.self) != 0) {
      pending_here_.insert(range_heartbeat.range);
    }
  }
  ++context_.changes;
}

void ClusterView::on_entry_changed(RangeId range) {
  const std::set<RangeId>& gone = range_table_.table().gone;
  if (range.is_none()) {
    std::erase_if(reported_, [&gone](const auto& reported) { return gone.contains(reported.first); });
    std::erase_if(pending_here_, [&gone](RangeId id) { return gone.contains(id); });
  } else if (gone.contains(range)) {
    reported_.erase(range);
    pending_here_.erase(range);
  }
}

// ---- views --------------------------------------------------------------------------------------------------

NodeView::Health ClusterView::health_of(NodeId node) const {
  if (node == context_.self) {
    return is_serving_ ? NodeView::Health::up : NodeView::Health::down;
  }
  return liveness_.health_of(node, context_.now(), range_table_.is_linked(node));
}

std::vector<NodeView> ClusterView::nodes() const {
  const consensus::Membership members = context_.node.member_sync().members().status().membership;
  std::vector<NodeView> nodes;
  for (const auto& [id, node] : range_table_.table().nodes) {
    if (members.contains(id)) {
      const auto peer = peers_.find(id);
      const bool has_uninitialized = id == context_.self
                                         ? !uninitialized_.empty()
                                         : peer != peers_.end() && peer->second.has_uninitialized_replicas;
      const bool is_unlisted = context_.node.is_unlisted(id);
      nodes.push_back({id, node.name, node.zone, node.host, health_of(id), node.is_draining || is_unlisted,
                       has_uninitialized, is_unlisted});
      add_condition(nodes.back());
      nodes.back().set_aside = set_aside_on(id);
    }
  }
  return nodes;
}

std::vector<RangeId> ClusterView::set_aside_on(NodeId node) const {
  if (node != context_.self) {
    const auto peer = peers_.find(node);
    return peer == peers_.end() ? std::vector<RangeId>() : peer->second.set_aside;
  }
  std::vector<RangeId> ids;
  for (const LocalRange* const range : ranges_.set_aside()) {
    ids.push_back(range->id);
  }
  return ids;
}

/// Balancing fills a disk until 1.75 times the reserve is free, and replicas leave at 1.25 times. The gap keeps them
/// from moving back and forth.
void ClusterView::add_condition(NodeView& view) const {
  const group::ConditionMonitor& conditions = context_.node.host().conditions();
  const group::NodeCondition* const found = conditions.find(view.id);
  const group::NodeCondition condition = found != nullptr ? *found : group::NodeCondition();
  view.is_up_for_others = conditions.is_reachable_only_for_others(view.id);
  view.takes_replicas = !condition.has_disk_trouble();
  view.is_full = condition.pressure() != group::Pressure::none;
  if (condition.has_slow_disk || condition.cannot_lead()) {
    view.leader_rank = 0;
  } else if (condition.has_disk_trouble()) {
    view.leader_rank = 1;
  } else if (condition.is_slow) {
    view.leader_rank = 2;
  } else {
    view.leader_rank = NodeView::kHealthyRank + condition.leader_priority;
  }
  // A disk that hangs for good is as bad as a lost one. Its leaders move first, because a dead node gets no steps.
  const auto is_led_there = [&view](const auto& range) { return range.second.leader == view.id; };
  if (condition.has_slow_disk && condition.write_stall >= context_.options.dead_after &&
      std::ranges::none_of(reported_, is_led_there)) {
    view.health = NodeView::Health::dead;
  }
  // A preferred node that keeps failing gets its ranges back no sooner than its other groups.
  const std::uint32_t penalty = conditions.move_penalty(group::MoveReason::priority);
  const bool is_penalized_favorite = penalty > 0 && condition.leader_priority > conditions.own().leader_priority;
  if (is_penalized_favorite &&
      conditions.ticks_linked_to(view.id) < std::int64_t{group::kTicksOfAReason} * group::back_off_of(penalty) &&
      std::ranges::none_of(reported_, is_led_there)) {
    view.leader_rank = std::min<std::uint64_t>(view.leader_rank, 2);
  }
  if (condition.disk.reserve_bytes != 0) {
    const auto free = static_cast<std::int64_t>(condition.disk.free_bytes);
    const auto quarter = static_cast<std::int64_t>(condition.disk.reserve_bytes / 4);
    view.room_bytes = free - 7 * quarter;
    view.excess_bytes = 5 * quarter - free;
  }
}

void ClusterView::note_conditions() {
  // Free space changes all the time. It matters only when there is little, and then in steps of one range.
  const auto step = static_cast<std::int64_t>(context_.options.placement.range_max_bytes) + 1;
  Hasher hasher;
  for (const auto& [id, node] : range_table_.table().nodes) {
    NodeView view{.id = id};
    add_condition(view);
    for (const std::int64_t bytes : {view.room_bytes, view.excess_bytes}) {
      hasher.add(static_cast<std::uint64_t>(bytes <= 0 ? 0 : 1 + std::min<std::int64_t>(bytes / step, 16)));
    }
    hasher.add(view.leader_rank);
    hasher.add(std::uint64_t{view.is_full});
    hasher.add(std::uint64_t{context_.node.is_unlisted(id)});  // no message announces a change of the members file
    hasher.add(std::uint64_t{std::to_underlying(view.health)} << 2 | (view.takes_replicas ? 2U : 0U) |
               (view.is_up_for_others ? 1U : 0U));
  }
  context_.changes += std::exchange(conditions_hash_, hasher.value()) == hasher.value() ? 0U : 1U;
}

NodeId ClusterView::leader_of(RangeId range) const {
  const auto found = reported_.find(range);
  static const ReportedRange kNothing;
  const ReportedRange& reported = found == reported_.end() ? kNothing : found->second;
  const LocalRange* local = ranges_.find(range);
  const bool knows_better = local != nullptr && !local->is_outdated && !local->leader.is_none() &&
                            local->term >= reported.range_heartbeat.term;
  const NodeId leader = knows_better ? local->leader : reported.leader;
  return leader == context_.self || (!leader.is_none() && range_table_.is_linked(leader)) ? leader : NodeId();
}

bool ClusterView::has_committed(RangeId range) const {
  const auto reported = reported_.find(range);
  return reported != reported_.end() && reported->second.range_heartbeat.has_committed;
}

bool ClusterView::has_received(NodeId from, Incarnation incarnation, std::uint64_t heartbeat) const {
  const auto peer = peers_.find(from);
  return from == context_.self ||
         (peer != peers_.end() && peer->second.incarnation == incarnation && peer->second.received >= heartbeat);
}

std::optional<bool> ClusterView::has_outlived_this_node(NodeId node) const {
  const auto peer = peers_.find(node);
  if (peer == peers_.end() || peer->second.incarnation.is_none()) {
    return std::nullopt;
  }
  return !peer->second.first_seen_there.is_none() && peer->second.first_seen_there != context_.incarnation;
}

std::size_t ClusterView::count_lacking_here() const {
  const auto votes = [this](RangeId range) {
    const RangeEntry* entry = range_table_.table().find(range);
    return entry != nullptr && entry->descriptor.has_voter(context_.self);
  };
  const auto is_pending = [&](RangeId id) {
    return !uninitialized_.contains(id) && votes(id) && !leader_of(id).is_none();
  };
  return static_cast<std::size_t>(std::ranges::count_if(uninitialized_, votes) +
                                  std::ranges::count_if(pending_here_, is_pending));
}

RangeView ClusterView::view_of(const Descriptor& listed) const {
  const LocalRange* local = ranges_.find(listed.id);
  const bool is_later =
      local != nullptr && !local->state().is_uninitialized() && local->descriptor().is_later_than(listed);
  const auto reported = reported_.find(listed.id);
  static const RangeHeartbeat kNoHeartbeat;
  const RangeHeartbeat& range_heartbeat = reported == reported_.end() ? kNoHeartbeat : reported->second.range_heartbeat;
  const NodeId leader = leader_of(listed.id);
  return {.descriptor = is_later ? &local->descriptor() : &listed,
          .leader = leader,
          .size_bytes = range_heartbeat.size_bytes,
          .load = range_heartbeat.load,
          .is_cold = range_heartbeat.is_cold,
          .is_merging = range_heartbeat.is_merging,
          .pending = range_heartbeat.pending,
          .next_voters = range_heartbeat.next_voters,
          .sustained_load = range_heartbeat.sustained_load,
          .hot_key = range_heartbeat.hot_key};
}

std::vector<RangeView> ClusterView::ranges() const {
  std::vector<RangeView> views;
  views.reserve(range_table_.table().ranges.size());
  for (const auto& [start, entry] : range_table_.table().ranges) {
    views.push_back(view_of(entry.descriptor));
  }
  return views;
}

/// An earlier leader of the membership group may have approved a change. Its announcement has arrived here once the
/// range's leader has sent a heartbeat in the present term.
std::vector<RangeView> ClusterView::ranges_for_removal() const {
  const Term term = membership_term();
  std::vector<RangeView> views = ranges();
  for (RangeView& view : views) {
    const auto reported = reported_.find(view.descriptor->id);
    const auto peer = peers_.find(view.leader);
    const bool lacks_report =
        reported != reported_.end() && reported->second.range_heartbeat.listed_index > view.descriptor->members_index;
    const bool lacks_heartbeat =
        peer != peers_.end() && (peer->second.membership_term < term || peer->second.received == 0);
    view.is_stale = lacks_report || lacks_heartbeat;
  }
  return views;
}

std::optional<RangeView> ClusterView::locate(ByteView key) const {
  const RangeEntry* entry = range_table_.table().find(key);
  if (entry == nullptr) {
    return std::nullopt;
  }
  const RangeView listed = view_of(entry->descriptor);
  const LocalRange* local = ranges_.find(key);
  const bool is_in_other_range =
      local != nullptr && local->descriptor().contains(key) && local->id != listed.descriptor->id;
  if (is_in_other_range && local->descriptor().version >= listed.descriptor->version &&
      !range_table_.table().gone.contains(local->id)) {
    return view_of(local->descriptor());  // a split child that is not in the range table yet
  }
  return listed.descriptor->contains(key) ? std::optional(listed) : std::nullopt;
}

}  // namespace quorate::ranges
