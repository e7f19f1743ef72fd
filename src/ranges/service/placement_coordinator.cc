#include "ranges/service/placement_coordinator.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

namespace quorate::ranges {
namespace {

constexpr int kTicksPerElectionTimeout = 20;
constexpr int kIdleTicksPerElectionTimeout = 4;
/// After computing a placement plan, wait this long times the number of ranges before the next one. That limits
/// planning to a small share of the loop's time.
constexpr Duration kPauseForARange = std::chrono::microseconds(20);
/// Every node gets the whole list of steps, for operators to see. The next list waits this long for each step and node,
/// which limits that traffic to about 1 MB per second.
constexpr Duration kPauseForAPublishedStep = std::chrono::microseconds(50);

// Durations, as multiples of the election timeout:
constexpr int kUntilFirstPlan = 2;  // long enough for every node's heartbeat to arrive
constexpr int kUntilBootstrapWithoutAll = 5;
constexpr int kUntilStepIsRepeated = 1;
constexpr int kLongestTransfer = 3;
constexpr int kLongestMerge = 5;
constexpr int kLongestMove = 600;
constexpr int kAvoidedAfterFailures = 30;

constexpr int kMaxFailedTransfers = 3;  // in a row, to one node

}  // namespace

bool is_done(const Step& step, const RangeTable& range_table, const ClusterView& cluster) {
  const RangeEntry* entry = range_table.find(step.range);
  switch (step.kind) {
    case Step::Kind::move:
      return entry != nullptr && entry->descriptor.voters == step.voters && entry->descriptor.is_steady();
    case Step::Kind::lead: return cluster.leader_of(step.range) == step.leader;
    case Step::Kind::merge: return range_table.gone.contains(step.source);
  }
  return false;
}

PlacementCoordinator::PlacementCoordinator(Context& context, RangeTableService& range_table, ClusterView& cluster)
    : context_(context),
      range_table_(range_table),
      cluster_(cluster),
      timer_(context.loop, Callback<>::to<&PlacementCoordinator::tick>(this)) {}

void PlacementCoordinator::adopt(Step step) {
  const auto known = in_progress_.find(step.range);
  if (range_table_.is_leader() && (known == in_progress_.end() || !known->second.is_admin_command)) {
    const RangeId range = step.range;
    in_progress_.insert_or_assign(range, ActiveStep{std::move(step), context_.now(), /*is_admin_command=*/true});
    timer_.arm_no_later_than(context_.now());
  }
}

void PlacementCoordinator::tick(std::uint64_t) {
  const Instant now = context_.now();
  timer_.arm_no_later_than(context_.now() + context_.election_timeout / kIdleTicksPerElectionTimeout);
  if (!range_table_.is_leader() || context_.is_stopping) {
    leads_since_.reset();
    in_progress_.clear();
    return;
  }
  leads_since_ = leads_since_.value_or(now);
  if (range_table_.table().ranges.empty()) {
    bootstrap_first_range();
  } else {
    drop_ended_steps();
    if (planned_changes_ != context_.changes && now >= next_plan_ &&
        now >= *leads_since_ + kUntilFirstPlan * context_.election_timeout) {
      add_planned_steps();
    }
    send_steps();
  }
  if (!in_progress_.empty() || range_table_.table().ranges.empty()) {
    timer_.arm_no_later_than(context_.now() + context_.election_timeout / kTicksPerElectionTimeout);
  }
}

/// Creates the first range, but not while a member that has started is missing from the range table. Such a member may
/// run without this key space. It must not get replicas, and could not follow the key space's voter changes.
void PlacementCoordinator::bootstrap_first_range() {
  const service::ClusterMembers& members = context_.node.member_sync().members();
  const consensus::Membership membership = members.status().membership;
  const service::PublishedMembers started = members.published();
  const bool has_waited = context_.now() >= *leads_since_ + kUntilBootstrapWithoutAll * context_.election_timeout;
  BootstrapFirstRange found;
  for (const NodeId node : membership.all_nodes()) {
    if (!range_table_.table().nodes.contains(node) && (started.contains(node) || !has_waited)) {
      return;
    }
    if (range_table_.table().nodes.contains(node) && cluster_.health_of(node) == NodeView::Health::up) {
      found.voters.push_back(node);
    }
  }
  const std::size_t wanted = std::min(context_.options.placement.replicas, membership.all_nodes().size());
  if (is_bootstrapping_ || found.voters.size() < (has_waited ? wanted / 2 + 1 : wanted)) {
    return;
  }
  found.founding_id = context_.node.environment().entropy.next();
  found.voters.resize(std::min(found.voters.size(), wanted));
  is_bootstrapping_ = true;
  range_table_.propose(std::move(found), service::ResponseCallback::to<&PlacementCoordinator::on_bootstrapped>(this));
}

void PlacementCoordinator::drop_ended_steps() {
  for (auto next = in_progress_.begin(); next != in_progress_.end();) {
    const bool is_over = has_ended(next->second);
    if (const Step& step = next->second.step; is_over && step.kind == Step::Kind::lead) {
      note_transfer(step);
    }
    context_.changes += is_over ? 1U : 0U;
    next = is_over ? in_progress_.erase(next) : std::next(next);
  }
  context_.changes +=
      std::erase_if(failed_transfers_, [this](const auto& one) { return one.second.until <= context_.now(); });
}

void PlacementCoordinator::note_transfer(const Step& ended) {
  if (is_done(ended, range_table_.table(), cluster_)) {
    failed_transfers_.erase(ended.leader);
  } else if (cluster_.health_of(ended.leader) == NodeView::Health::up && !cluster_.leader_of(ended.range).is_none()) {
    FailedTransfers& failed = failed_transfers_[ended.leader];
    failed = {failed.count + 1, context_.now() + kAvoidedAfterFailures * context_.election_timeout};
  }
}

bool PlacementCoordinator::has_ended(ActiveStep& one) const {
  const Step& step = one.step;
  const RangeEntry* entry = range_table_.table().find(step.range);
  if (entry == nullptr || is_done(step, range_table_.table(), cluster_)) {
    return true;
  }
  const auto has_lasted = [&](int timeouts) {
    return context_.now() >= one.began + timeouts * context_.election_timeout;
  };
  if (step.kind != Step::Kind::move) {
    return has_lasted(step.kind == Step::Kind::lead ? kLongestTransfer : kLongestMerge);
  }
  const auto is_up = [this](NodeId node) { return cluster_.health_of(node) == NodeView::Health::up; };
  const auto cannot_join = [&](NodeId node) {
    return !entry->descriptor.has_voter(node) && (!is_up(node) || context_.node.may_be_unlisted(node));
  };
  const auto up = static_cast<std::size_t>(std::ranges::count_if(step.voters, is_up));
  const bool is_stuck = std::ranges::any_of(step.voters, cannot_join) || 2 * up <= step.voters.size() ||
                        cluster_.leader_of(step.range).is_none();
  one.possible_at = is_stuck ? one.possible_at : context_.now();
  return has_lasted(kLongestMove) || context_.now() >= one.possible_at + kLongestTransfer * context_.election_timeout;
}

void PlacementCoordinator::add_planned_steps() {
  const std::vector<RangeView> ranges = cluster_.ranges();
  std::vector<NodeView> nodes = cluster_.nodes();
  for (NodeView& node : nodes) {
    const auto failed = failed_transfers_.find(node.id);
    if (failed != failed_transfers_.end() && failed->second.count >= kMaxFailedTransfers) {
      node.leader_rank = 0;
      node.takes_replicas = false;
    }
  }
  for (Step& step : plan(nodes, ranges, steps(), context_.options.placement)) {
    const RangeId range = step.range;
    context_.trace("ranges.step_planned", range, std::to_underlying(step.kind));
    in_progress_.try_emplace(range, ActiveStep{std::move(step), context_.now()});
  }
  planned_changes_ = context_.changes;
  next_plan_ = context_.now() + kPauseForARange * static_cast<Duration::rep>(ranges.size());
}

void PlacementCoordinator::send_steps() {
  const Instant now = context_.now();
  for (auto& [range, one] : in_progress_) {
    const NodeId leader = cluster_.leader_of(range);
    const bool is_due = leader != one.sent_to || now >= one.sent_at + kUntilStepIsRepeated * context_.election_timeout;
    if (is_due && range_table_.send(leader, ExecuteStep{one.step})) {
      one.sent_to = leader;
      one.sent_at = now;
    }
  }
  if (now >= next_publication_ || in_progress_.empty()) {
    cluster_.publish(steps());
    const std::size_t copies = in_progress_.size() * range_table_.table().nodes.size();
    next_publication_ = now + kPauseForAPublishedStep * static_cast<Duration::rep>(copies);
  }
}

std::vector<Step> PlacementCoordinator::steps() const {
  std::vector<Step> steps;
  for (const auto& [range, one] : in_progress_) {
    steps.push_back(one.step);
  }
  return steps;
}

}  // namespace quorate::ranges
