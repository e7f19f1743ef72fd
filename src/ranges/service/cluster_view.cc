#include "ranges/service/cluster_view.h"

#include <algorithm>
#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::size_t kRangesPerBulletin = 1024;
constexpr int kBulletinsPerElectionTimeout = 50;  // at most

}  // namespace

ClusterView::ClusterView(Context& context, DirectoryService& directory, const LocalRanges& ranges)
    : context_(context),
      directory_(directory),
      ranges_(ranges),
      liveness_(context.now(), context.election_timeout, context.options.dead_after),
      timer_(context.loop, Callback<>::to<&ClusterView::send_bulletins>(this)) {}

// ---- sending ------------------------------------------------------------------------------------------------

void ClusterView::set_serving(bool is_serving) {
  is_serving_ = is_serving;
  ++context_.changes;
  timer_.arm_no_later_than(context_.now());
}

void ClusterView::note(const LocalRange& range) {
  if (range.replica == nullptr || !range.state().is_blank()) {
    blank_.erase(range.id);
  } else if (blank_.insert(range.id).second && blank_.size() == 1) {
    timer_.arm_no_later_than(
        context_.now());  // before the replica can vote for a leader, whose bulletin says that all is well
  }
}

void ClusterView::publish(const RangeNews& news) {
  const auto known = led_.find(news.range);
  if (known == led_.end() ? news.term.is_none() : known->second == news) {
    return;
  }
  if (news.term.is_none()) {
    led_.erase(known);
  } else {
    led_[news.range] = news;
  }
  take(context_.self, news);
  unsent_.insert(news.range);
  timer_.arm_no_later_than(context_.now() + context_.election_timeout / kBulletinsPerElectionTimeout);
}

void ClusterView::publish(std::vector<Step> steps) {
  if (steps != steps_) {
    steps_ = std::move(steps);
    are_steps_unsent_ = true;
    ++context_.changes;
    timer_.arm_no_later_than(context_.now() + context_.election_timeout / kBulletinsPerElectionTimeout);
  }
}

void ClusterView::send_bulletins(std::uint64_t) {
  for (const NodeId node : context_.node.roster().members().status().membership.all_nodes()) {
    if (node != context_.self) {
      Peer& peer = peers_[node];
      send_to(node, peer);
      const NodeView::Health health = health_of(node);
      context_.changes += std::exchange(peer.health, health) == health ? 0U : 1U;
    }
  }
  unsent_.clear();
  are_steps_unsent_ = false;
  timer_.arm_no_later_than(context_.now() + context_.election_timeout);
}

void ClusterView::send_to(NodeId node, Peer& peer) {
  if (!directory_.is_linked(node)) {
    peer.has_all = false;
    return;
  }
  Bulletin bulletin{.incarnation = context_.incarnation,
                    .begins_anew = !peer.has_all,
                    .is_serving = is_serving_,
                    .has_blank_replicas = !blank_.empty()};
  if (directory_.is_leader() && (are_steps_unsent_ || bulletin.begins_anew || steps_.empty())) {
    bulletin.steps = steps_;
  }
  std::vector<RangeNews> all;
  if (bulletin.begins_anew) {
    for (const auto& [range, news] : led_) {
      all.push_back(news);
    }
  } else {
    for (const RangeId range : unsent_) {
      const auto led = led_.find(range);
      all.push_back(led == led_.end() ? RangeNews{.range = range} : led->second);
    }
  }
  std::span<const RangeNews> rest = all;
  do {
    const std::span<const RangeNews> part = rest.first(std::min(rest.size(), kRangesPerBulletin));
    rest = rest.subspan(part.size());
    bulletin.ranges.assign(part.begin(), part.end());
    bulletin.sequence = ++peer.sent;
    peer.has_all = directory_.send(node, bulletin);
    bulletin.begins_anew = false;
    bulletin.steps.reset();
  } while (peer.has_all && !rest.empty());
}

void ClusterView::on_want_all(NodeId from) {
  peers_[from].has_all = false;
  timer_.arm_no_later_than(context_.now() + context_.election_timeout / kBulletinsPerElectionTimeout);
}

// ---- receiving ----------------------------------------------------------------------------------------------

void ClusterView::on_bulletin(NodeId from, const Bulletin& bulletin) {
  Peer& peer = peers_[from];
  const bool is_same_run = bulletin.incarnation == peer.incarnation;
  if (bulletin.incarnation < peer.incarnation || (is_same_run && bulletin.sequence <= peer.received)) {
    return;
  }
  const bool follows_on = is_same_run && peer.received != 0 && bulletin.sequence == peer.received + 1;
  peer.received = bulletin.begins_anew || follows_on ? bulletin.sequence : 0;
  if (peer.received == 0) {
    directory_.send(from, WantAll{});
  }
  if (!is_same_run) {
    on_want_all(from);  // it has started, and knows nothing
  }
  peer.incarnation = bulletin.incarnation;
  liveness_.on_heartbeat(from, context_.now(), bulletin.is_serving);
  peer.has_blank_replicas = bulletin.has_blank_replicas;
  const NodeView::Health health = health_of(from);
  context_.changes += std::exchange(peer.health, health) == health ? 0U : 1U;
  if (bulletin.begins_anew) {
    for (auto& [range, heard] : heard_) {
      heard.leader = heard.leader == from ? NodeId() : heard.leader;
    }
    ++context_.changes;
  }
  for (const RangeNews& news : bulletin.ranges) {
    take(from, news);
  }
  if (bulletin.steps && from == directory_.leader() && *bulletin.steps != steps_) {
    steps_ = *bulletin.steps;
    ++context_.changes;
  }
}

void ClusterView::take(NodeId from, const RangeNews& news) {
  if (directory_.directory().gone.contains(news.range)) {
    return;
  }
  Heard& heard = heard_[news.range];
  if (news.term.is_none()) {
    heard.leader = heard.leader == from ? NodeId() : heard.leader;
  } else if (news.term >= heard.news.term) {
    heard = {from, news};
    pending_here_.erase(news.range);
    if (std::ranges::count(news.pending, context_.self) != 0) {
      pending_here_.insert(news.range);
    }
  }
  ++context_.changes;
}

void ClusterView::on_entry_changed(RangeId range) {
  const std::set<RangeId>& gone = directory_.directory().gone;
  if (range.is_none()) {
    std::erase_if(heard_, [&gone](const auto& heard) { return gone.contains(heard.first); });
    std::erase_if(pending_here_, [&gone](RangeId id) { return gone.contains(id); });
  } else if (gone.contains(range)) {
    heard_.erase(range);
    pending_here_.erase(range);
  }
}

// ---- views --------------------------------------------------------------------------------------------------

NodeView::Health ClusterView::health_of(NodeId node) const {
  if (node == context_.self) {
    return is_serving_ ? NodeView::Health::up : NodeView::Health::down;
  }
  return liveness_.health_of(node, context_.now(), directory_.is_linked(node));
}

std::vector<NodeView> ClusterView::nodes() const {
  const consensus::Membership members = context_.node.roster().members().status().membership;
  std::vector<NodeView> nodes;
  for (const auto& [id, node] : directory_.directory().nodes) {
    if (members.contains(id)) {
      const auto peer = peers_.find(id);
      const bool has_blank =
          id == context_.self ? !blank_.empty() : peer != peers_.end() && peer->second.has_blank_replicas;
      nodes.push_back({id, node.name, node.zone, node.host, health_of(id), node.is_draining, has_blank});
    }
  }
  return nodes;
}

NodeId ClusterView::leader_of(RangeId range) const {
  const auto found = heard_.find(range);
  static const Heard kNothing;
  const Heard& heard = found == heard_.end() ? kNothing : found->second;
  const LocalRange* local = ranges_.find(range);
  const bool knows_better = local != nullptr && !local->leader.is_none() && local->term >= heard.news.term;
  const NodeId leader = knows_better ? local->leader : heard.leader;
  return leader == context_.self || (!leader.is_none() && directory_.is_linked(leader)) ? leader : NodeId();
}

bool ClusterView::has_committed(RangeId range) const {
  const auto heard = heard_.find(range);
  return heard != heard_.end() && heard->second.news.has_committed;
}

std::size_t ClusterView::count_lacking_here() const {
  const auto votes = [this](RangeId range) {
    const RangeEntry* entry = directory_.directory().find(range);
    return entry != nullptr && entry->descriptor.has_voter(context_.self);
  };
  const auto is_pending = [&](RangeId id) { return !blank_.contains(id) && votes(id) && !leader_of(id).is_none(); };
  return static_cast<std::size_t>(std::ranges::count_if(blank_, votes) +
                                  std::ranges::count_if(pending_here_, is_pending));
}

RangeView ClusterView::view_of(const Descriptor& listed) const {
  const LocalRange* local = ranges_.find(listed.id);
  const bool is_later = local != nullptr && !local->state().is_blank() && local->descriptor().is_later_than(listed);
  const auto heard = heard_.find(listed.id);
  static const RangeNews kNoNews;
  const RangeNews& news = heard == heard_.end() ? kNoNews : heard->second.news;
  return {.descriptor = is_later ? &local->descriptor() : &listed,
          .leader = leader_of(listed.id),
          .size_bytes = news.size_bytes,
          .load = news.load,
          .is_quiet = news.is_quiet,
          .is_merging = news.is_merging,
          .pending = news.pending};
}

std::vector<RangeView> ClusterView::ranges() const {
  std::vector<RangeView> views;
  views.reserve(directory_.directory().ranges.size());
  for (const auto& [start, entry] : directory_.directory().ranges) {
    views.push_back(view_of(entry.descriptor));
  }
  return views;
}

std::optional<RangeView> ClusterView::locate(ByteView key) const {
  const RangeEntry* entry = directory_.directory().find(key);
  if (entry == nullptr) {
    return std::nullopt;
  }
  const RangeView listed = view_of(entry->descriptor);
  const LocalRange* local = ranges_.find(key);
  if (local != nullptr && local->descriptor().contains(key) && local->id != listed.descriptor->id &&
      local->descriptor().version >= listed.descriptor->version && !directory_.directory().gone.contains(local->id)) {
    return view_of(local->descriptor());  // a child that is not reported yet
  }
  return listed.descriptor->contains(key) ? std::optional(listed) : std::nullopt;
}

}  // namespace quorate::ranges
