#include "group/host/leader_mover.h"

#include <algorithm>
#include <utility>

#include "consensus/quorum/quorum.h"
#include "group/range_groups.h"

namespace quorate::group {
namespace {

constexpr int kMaxTicksWithoutProgress = 8;
constexpr std::uint64_t kTicksOfATransfer = 2;
constexpr std::uint64_t kTicksToPublishAChoice = 5;
constexpr std::uint32_t kMinPauseTicks = 60;
constexpr std::uint32_t kMaxPauseTicks = 64 * kMinPauseTicks;
/// A snapshot that has run for fewer ticks is cheap to repeat.
constexpr int kTicksOfALongSnapshot = 30;
constexpr int kMaxTicksAwaitingSnapshot = 300;
/// A voter that lacks at most this many committed entries is caught up. So is one that has all of the last tick's.
constexpr std::uint64_t kEntriesOfCaughtUp = 256;
/// Round-trip times are subtracted from this, because the quorum functions look for the highest value.
constexpr Duration kFar = std::chrono::hours(24 * 365);

bool is_for_speed(MoveReason reason) { return reason == MoveReason::slow || reason == MoveReason::latency; }

}  // namespace

void LeaderMover::on_leader_chosen(GroupId group, NodeId node) {
  chosen_[group] = {node, now_ + kTicksToPublishAChoice};
  publish();
}

void LeaderMover::tick() {
  ++now_;
  std::erase_if(chosen_, [this](const auto& one) { return one.second.second <= now_; });
  std::erase_if(avoided_until_, [this](const auto& one) { return one.second <= now_; });
  pause_ticks_ = now_ < pause_began_ + std::uint64_t{2} * pause_ticks_ ? pause_ticks_ : 0;
  std::erase_if(led_, [this](const auto& one) { return groups_.find(one.first) == nullptr; });
  const peer::Gossip own = node_.mesh->own_gossip();
  if (has_differences(own)) {
    for (auto at = groups_.all().begin(); at != groups_.all().end() && !is_range(at->first); ++at) {
      if (ReplicaImpl* const replica = at->second.replica; replica != nullptr && replica->is_started()) {
        consider(at->first, *replica, own);
      }
    }
  } else {
    for (auto& [group, led] : led_) {
      led.reason_ticks = 0;
    }
  }
  publish();
}

bool LeaderMover::has_differences(const peer::Gossip& own) const {
  const NodeCondition& self = conditions_.own();
  const auto differs = [&](const auto& peer) {
    const peer::Gossip* const gossip = node_.mesh->gossip_of(peer.first);
    const auto is_unreached = [&](const peer::LinkSummary& link) {
      return link.node != config_.mesh.self && own.find(link.node) == nullptr;
    };
    if (peer.second.leader_priority > self.leader_priority || !peer.second.chosen_leaders.empty()) {
      return true;
    }
    // The peer reaches a member that this node does not.
    if (gossip != nullptr && std::ranges::any_of(gossip->links, is_unreached)) {
      return true;
    }
    return config_.leader_priority && conditions_.round_trip(own, config_.mesh.self, peer.first) >= kMinLatencyGain;
  };
  const bool is_impaired = self.has_disk_trouble() || self.is_slow;
  return is_impaired || !chosen_.empty() || std::ranges::any_of(conditions_.peers(), differs);
}

bool LeaderMover::is_chosen_here(GroupId group) const {
  const auto chooses = [choice = ChosenLeader{group, config_.mesh.self}](const NodeCondition& condition) {
    return std::ranges::count(condition.chosen_leaders, choice) != 0;
  };
  return chooses(conditions_.own()) ||
         std::ranges::any_of(conditions_.peers(), [&](const auto& peer) { return chooses(peer.second); });
}

void LeaderMover::consider(GroupId group, ReplicaImpl& replica, const peer::Gossip& own) {
  const consensus::CoreStatus status = replica.status();
  if (status.role != consensus::Role::leader) {
    led_.erase(group);
    return;
  }
  Led& led = led_.try_emplace(group, Led{.term = status.term}).first->second;
  if (led.term != status.term) {
    led = {.term = status.term};
  }
  led.is_chosen = led.is_chosen || is_chosen_here(group);
  if (!led.transferred_to.is_none()) {
    if (now_ < led.transferred_at + kTicksOfATransfer) {
      return;
    }
    avoided_until_[std::exchange(led.transferred_to, NodeId())] = now_ + ConditionMonitor::kTicksToRecover;
  }
  std::vector<Candidate> others;
  for (const consensus::MemberProgress& member : replica.progress()) {
    const bool is_caught_up = member.match.value() + kEntriesOfCaughtUp >= status.commit.value() ||
                              (led.reason_ticks > 0 && member.match >= led.commit);
    const bool has_complete_log = is_caught_up && !member.is_in_repair;
    if (has_complete_log && std::ranges::count(status.membership.voters, member.node) != 0 &&
        !avoided_until_.contains(member.node)) {
      const std::optional<Candidate> candidate = candidate_of(member.node, status.membership, own);
      const NodeCondition* const condition = conditions_.find(member.node);
      const auto may_take_over = [&] {
        return !condition->cannot_lead() &&
               (!conditions_.has_hung_engine() || conditions_.is_engine_behind(*condition));
      };
      if (candidate && may_take_over()) {
        others.push_back(*candidate);
      }
    }
  }
  led.commit = status.commit;
  const std::optional<Candidate> self = candidate_of(config_.mesh.self, status.membership, own);
  const std::optional<LeaderMove> move = self ? choose_leader(*self, others) : std::nullopt;
  // The reasons that are about speed count as one, so a change between them does not restart the wait.
  const auto is_other_reason = [&led](MoveReason reason) {
    return reason != led.reason && !(is_for_speed(reason) && is_for_speed(led.reason));
  };
  if (move && (led.reason_ticks == 0 || is_other_reason(move->reason))) {
    led.reason = move->reason;
    led.reason_ticks = 0;
    led.penalty = is_for_speed(led.reason) ? 0 : conditions_.move_penalty(led.reason);
  }
  led.reason_ticks = move ? led.reason_ticks + 1 : 0;
  if (!move || status.is_changing_members || must_wait(*move, led)) {
    return;
  }
  if (move->reason != MoveReason::links && awaits_snapshot(replica, led)) {
    return;
  }
  if (is_for_speed(move->reason) || conditions_.own().has_slow_disk) {
    begin_pause();
  }
  conditions_.note_move(move->reason, led.penalty + kPenaltyOfAMove);
  led.transferred_to = move->to;
  led.transferred_at = now_;
  node_.traces.trace({"group.leader_moved", group.value(), std::to_underlying(move->reason)});
  events_.on_leader_moved(group, move->to, text_of(move->reason));
  replica.transfer_leadership(move->to);
}

std::optional<Candidate> LeaderMover::candidate_of(NodeId node, const consensus::Membership& members,
                                                   const peer::Gossip& own) const {
  const NodeCondition* const condition = conditions_.find(node);
  const auto nearness = [&](NodeId other) {
    return node == other ? kFar : kFar - conditions_.round_trip(own, node, other).value_or(kFar);
  };
  const std::uint32_t phase_2 = config_.mesh.quorum_sizes.phase_2;
  const Duration reached = phase_2 != 0 ? quorum::reached_by_count<Duration>(members.voters, nearness, phase_2)
                                        : quorum::reached_by_quorum<Duration>(
                                              {members.voters, members.outgoing_voters, members.weights}, nearness);
  if (condition == nullptr || reached == Duration()) {
    return std::nullopt;
  }
  const auto is_reached = [&](NodeId other) { return nearness(other) > Duration(); };
  int disk_trouble = 0;
  if (condition->has_slow_disk || condition->cannot_lead()) {
    disk_trouble = 2;
  } else if (condition->has_disk_trouble()) {
    disk_trouble = 1;
  }
  const bool knows_distances = conditions_.compares_round_trips() && !conditions_.load().lacks_cpu();
  return Candidate{.node = node,
                   .disk_trouble = disk_trouble,
                   .reached_members = static_cast<std::size_t>(std::ranges::count_if(members.all_nodes(), is_reached)),
                   .is_slow = condition->is_slow,
                   .priority = condition->leader_priority,
                   .cost = knows_distances ? kFar - reached : Duration()};
}

bool LeaderMover::must_wait(const LeaderMove& move, const Led& led) const {
  const bool never_leads = move.reason == MoveReason::priority && conditions_.own().leader_priority == 0;
  if (led.is_chosen && (move.reason == MoveReason::priority || move.reason == MoveReason::latency)) {
    return true;
  }
  const int back_off = back_off_of(led.penalty);
  if (move.reason == MoveReason::disk || never_leads) {
    return led.reason_ticks <
           (conditions_.own().cannot_lead() ? std::min(back_off, kMaxTicksWithoutProgress) : back_off);
  }
  // This node's other groups may follow the first one, although the pause has begun.
  const bool is_paused =
      (conditions_.own().move_pause.is_active && now_ > pause_began_ + kTicksOfAReason) ||
      std::ranges::any_of(conditions_.peers(), [](const auto& peer) { return peer.second.move_pause.is_active; });
  return led.reason_ticks < kTicksOfAReason * back_off || (is_paused && move.reason != MoveReason::links);
}

/// The next leader would start the snapshot again, and the snapshot itself may be what slows this node down.
bool LeaderMover::awaits_snapshot(const ReplicaImpl& replica, const Led& led) const {
  const NodeCondition& own = conditions_.own();
  if (own.cannot_lead() || own.pressure() != Pressure::none) {
    return false;  // waiting could stop the writes
  }
  const bool is_long = replica.snapshot_sending_time() >= kTicksOfALongSnapshot * config_.mesh.silence_limit;
  return is_long && led.reason_ticks < kMaxTicksAwaitingSnapshot;
}

void LeaderMover::begin_pause() {
  if (now_ < pause_began_ + pause_ticks_) {
    return;
  }
  std::uint32_t last = pause_ticks_;
  for (const auto& [peer, condition] : conditions_.peers()) {
    last = std::max(last, condition.move_pause.ticks);
  }
  pause_began_ = now_;
  pause_ticks_ = std::max(2 * std::min(last, kMaxPauseTicks / 2), kMinPauseTicks);
}

void LeaderMover::publish() {
  std::vector<ChosenLeader> chosen;
  for (const auto& [group, choice] : chosen_) {
    chosen.push_back({group, choice.first});
  }
  conditions_.set_leader_state({pause_ticks_, now_ < pause_began_ + pause_ticks_}, std::move(chosen));
}

}  // namespace quorate::group
