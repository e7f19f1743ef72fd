#include "ranges/service/step_executor.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/match.h"
#include "group/conditions/condition_monitor.h"

namespace quorate::ranges {
namespace {

constexpr int kMoveChecksPerElectionTimeout = 100;
constexpr int kElectionTimeoutsOfAStep = 5;

node::MoveFacts move_facts_of(const LocalRange& range, const RangeTable& range_table) {
  node::MoveFacts facts = node::move_facts_of(*range.replica, range.descriptor().members_index);
  const RangeEntry* listed = range_table.find(range.id);
  facts.is_reported = listed != nullptr && listed->descriptor.learners == facts.status.membership.learners &&
                      !range.descriptor().is_later_than(listed->descriptor);
  return facts;
}

/// Replaces a successor that has disk trouble by another voter that stays, if there is a healthy one. A slow leader
/// would delay all writes until the move ends.
NodeId healthy_successor(NodeId successor, const node::MoveFacts& facts, const std::vector<NodeId>& target,
                         const group::ConditionMonitor& conditions) {
  const auto is_fit = [&](NodeId voter) {
    const group::NodeCondition* const condition = conditions.find(voter);
    return facts.status.membership.is_voter(voter) && std::ranges::count(facts.ready, voter) != 0 &&
           (condition == nullptr || !condition->has_disk_trouble());
  };
  const auto found = std::ranges::find_if(target, is_fit);
  return found == target.end() ? successor : *found;
}

}  // namespace

void StepExecutor::begin(const LocalRange& range, const Step& step) {
  switch (step.kind) {
    case Step::Kind::move:
      moves_[range.id] = {step.voters, context_.now() + kElectionTimeoutsOfAStep * context_.election_timeout};
      break;
    case Step::Kind::lead:
      // Writes wait during a transfer, so it begins only when the target is nearly caught up. The step is repeated.
      if (step.leader != context_.self && range.descriptor().has_voter(step.leader) &&
          std::ranges::count(move_facts_of(range, range_table_.table()).ready, step.leader) != 0) {
        ++context_.counts.transfers;
        range.replica->transfer_leadership(step.leader);
      }
      break;
    case Step::Kind::merge: reserve(range, step.source); break;
  }
}

void StepExecutor::cancel(RangeId range) {
  moves_.erase(range);
  approvals_.withdraw(range);
  mergers_.erase(range);
}

Instant StepExecutor::advance_move(const LocalRange& range) {
  const auto move = moves_.find(range.id);
  if (move == moves_.end() || context_.now() >= move->second.expires_at) {
    moves_.erase(range.id);
    approvals_.withdraw(range.id);
    return Instant::max();
  }
  Duration pause = context_.election_timeout / kMoveChecksPerElectionTimeout;
  // A move needs the current range table, which a node without a working disk may not have. The planner does not
  // transfer leadership while a move is in progress.
  const group::ConditionMonitor& conditions = context_.node.host().conditions();
  if (conditions.own().cannot_lead()) {
    range.replica->transfer_leadership(NodeId());
    pause = context_.election_timeout;
  }
  const std::vector<NodeId>& target = move->second.voters;
  node::MoveFacts facts = move_facts_of(range, range_table_.table());
  // The removal of an unlisted member may have been approved already, when no range needed it. It must gain no vote.
  const auto is_leaving = [&](NodeId node) {
    return !facts.status.membership.is_voter(node) && context_.node.may_be_unlisted(node);
  };
  std::erase_if(facts.ready, is_leaving);
  std::erase_if(facts.in_repair, is_leaving);
  node::MoveStage stage = approved_stage(range.id, facts, target);
  std::visit(Match{[](node::MoveWaits) {}, [&](node::MoveIsDone) { moves_.erase(move); },
                   [&](consensus::Membership& next) {
                     if (next.voters == target && next.voters != facts.status.membership.voters) {
                       ++context_.counts.moves;
                     }
                     range.replica->reconfigure(RequestId(context_.new_ticket()), std::move(next), {});
                     pause = context_.election_timeout / 10;
                   },
                   [&](NodeId successor) {
                     range.replica->transfer_leadership(healthy_successor(successor, facts, target, conditions));
                     pause = context_.election_timeout;
                   }},
             stage);
  return moves_.contains(range.id) ? context_.now() + pause : Instant::max();
}

/// Like node::next_stage(), but a change of the voters waits until no removal of a member can undermine it.
node::MoveStage StepExecutor::approved_stage(RangeId range, node::MoveFacts facts, const std::vector<NodeId>& target) {
  const consensus::Membership wanted{.voters = target, .outgoing_voters = {}, .learners = {}};
  node::MoveStage stage = node::next_stage(facts, wanted);
  const auto* const next = std::get_if<consensus::Membership>(&stage);
  if (next == nullptr || next->voters == facts.status.membership.voters) {
    approvals_.withdraw(range);
    return stage;
  }
  const std::optional<std::vector<NodeId>> members = approvals_.confirm(range, next->voters);
  if (!members) {
    return node::MoveWaits{};
  }
  const auto is_removed = [&members](NodeId node) { return std::ranges::count(*members, node) == 0; };
  std::erase_if(facts.ready, is_removed);
  std::erase_if(facts.in_repair, is_removed);
  return node::next_stage(facts, wanted) == stage ? stage : node::MoveWaits{};
}

void StepExecutor::reserve(const LocalRange& target, RangeId source) {
  const RangeEntry* entry = range_table_.table().find(source);
  if (entry == nullptr || target.state().merge) {
    return;
  }
  const Descriptor& left = target.descriptor();
  const Descriptor& right = *cluster_.view_of(entry->descriptor).descriptor;
  requests_.submit(
      {left.id, left.version, Reserve{{left.id, left.version, right.id, right.version, right.start, right.end}}},
      Instant::max(), ReplyCallback::to<&StepExecutor::ignore_reply>(this));
}

Instant StepExecutor::advance_merge(const LocalRange& range) {
  const RangeState& state = range.state();
  if (const auto merger = mergers_.find(range.id); merger != mergers_.end() && merger->second.merge() != state.merge) {
    context_.counts.merges += state.descriptor.contains(merger->second.merge().source_start) ? 1U : 0U;
    mergers_.erase(merger);
  }
  const RangeTable& range_table = range_table_.table();
  if (state.is_reserved()) {
    mergers_.try_emplace(range.id, context_, range_table_, requests_, router_, range);
  }
  if (!state.is_sealed()) {
    return Instant::max();
  }
  // If unsafe recovery has replaced the merge's target, the merge can never finish. This range, its source, would
  // stay sealed forever, so replace it too.
  if (range_table.replaced.contains(state.merge->target)) {
    range_table_.propose(ReplaceRange{state.descriptor, context_.self},
                         service::ResponseCallback::to<&StepExecutor::ignore_response>(this));
  }
  // A target that was rolled back may have forgotten the merge.
  if (const RangeEntry* target = range_table.find(state.merge->target);
      target != nullptr && !cluster_.view_of(target->descriptor).is_merging) {
    router_.route({state.merge->target, state.merge->target_version, Reserve{*state.merge}},
                  context_.now() + context_.election_timeout, ReplyCallback::to<&StepExecutor::ignore_reply>(this));
  }
  return context_.now() + context_.election_timeout;
}

}  // namespace quorate::ranges
