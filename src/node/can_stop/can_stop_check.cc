#include "node/can_stop/can_stop_check.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "group/conditions/condition_monitor.h"
#include "service/change_safety_checks.h"

namespace quorate::node {
namespace {

constexpr std::size_t kGroupsEvaluatedPerSlice = 1024;
constexpr int kEvaluationsPerElectionTimeout = 50;
constexpr std::string_view kVoterLacksData = " lacks data";

}  // namespace

CanStopCheck::CanStopCheck(NodeAccess& node, service::MemberCalls& calls)
    : node_(node), calls_(calls), timer_(node.context().loop, Callback<>::to<&CanStopCheck::on_tick>(this)) {
  calls_.serve<StopCheckCall>(std::bind_front(&CanStopCheck::on_request, this));
}

// ---- the requesting node ------------------------------------------------------------------------------------

void CanStopCheck::start_check(NodeId member, Done done) {
  waiting_.emplace_back(member, std::move(done));
  schedule_tick(Duration());
}

/// Starts one check for all waiting requests about the same member as the oldest. Requests that arrive during the check
/// wait for the next one, so that a result is never older than its request.
void CanStopCheck::begin_check() {
  Check& check = check_.emplace(Check{});
  check.request.member = waiting_.front().first;
  for (auto& [member, done] : std::exchange(waiting_, {})) {
    if (member == check.request.member) {
      check.done.push_back(std::move(done));
    } else {
      waiting_.emplace_back(member, std::move(done));
    }
  }
  std::set<NodeId> members{node_.identity().self};
  for (const peer::LinkStatus& link : node_.host().links()) {
    if (link.up) {
      members.insert(link.node);
    }
  }
  begin_round(members, node_.context().election_timeout);
}

void CanStopCheck::begin_round(const std::set<NodeId>& members, Duration time) {
  const Instant deadline = node_.context().clock.now() + time;
  check_->silent = members;
  for (const NodeId member : members) {
    const auto done = std::bind_front(&CanStopCheck::on_response, this, member);
    if (calls_.call<StopCheckCall>(scope_, member, check_->request, deadline, done)) {
      ++check_->open_calls;
    }
  }
  schedule_tick(Duration());  // the round is over if no request could be sent
}

void CanStopCheck::on_response(NodeId from, std::optional<Response> response) {
  Check& check = *check_;
  --check.open_calls;
  schedule_tick(Duration());
  if (!response) {
    return;
  }
  check.silent.erase(from);
  if (!check.is_ping_round) {
    if (check.findings.blocker.empty()) {
      check.findings.blocker = std::move(response->blocker);
    }
    check.findings.led.merge(response->led);
    check.findings.held.merge(response->held);
  } else if (response->blocker.empty()) {
    check.request.alive.insert(from);
    check.request.defects.unlinked.merge(response->defects.unlinked);
    check.request.defects.stopped.merge(response->defects.stopped);
  }
}

void CanStopCheck::end_round() {
  if (check_->is_ping_round && !check_->request.alive.empty()) {
    check_->is_ping_round = false;
    begin_round(check_->request.alive, 2 * node_.context().election_timeout);
    return;
  }
  const Check ended = *std::exchange(check_, std::nullopt);
  const std::string blocker = conclude(ended);
  for (const Done& done : ended.done) {
    done(blocker);
  }
}

std::string CanStopCheck::conclude(const Check& check) const {
  const Response& findings = check.findings;
  if (!findings.blocker.empty()) {
    return findings.blocker;
  }
  if (!check.request.alive.contains(node_.identity().self)) {
    const std::string absence = own_absence();
    return "this member" + (absence.empty() ? " is busy" : absence) + "; try another member";
  }
  if (!check.silent.empty()) {
    return node_.name_of(*check.silent.begin()) + " has not responded";
  }
  for (const GroupId group : findings.held) {
    if (!findings.led.contains(group)) {
      return node_.name_of(group) + " has no reachable leader";
    }
  }
  // Finally ask the services, because the checks above miss a group whose voters are all down.
  return node_.member_sync().needs(check.request.member).value_or("");
}

// ---- the responding nodes -----------------------------------------------------------------------------------

std::string CanStopCheck::own_absence() const {
  if (node_.is_stopping()) {
    return " is stopping";
  }
  return node_.check_quarantine() ? "" : " is quarantined";
}

void CanStopCheck::on_request(const service::Caller<StopCheckCall>& caller, Request request) {
  const NodeContext& context = node_.context();
  const std::string absence = own_absence();
  const std::string blocker = absence.empty() ? relay_blocker(request) : node_.name_of(node_.identity().self) + absence;
  if (!blocker.empty()) {
    calls_.respond(caller, {.blocker = blocker});
    return;
  }
  Evaluation evaluation{.caller = caller, .request = std::move(request)};
  if (evaluation.request.is_ping()) {
    for (const std::unique_ptr<Service>& service : node_.services()) {
      evaluation.probes.merge(service->probe_state_machines());
    }
    evaluation.deadline = context.clock.now() + context.election_timeout / 2;
    if (evaluate_ping(evaluation)) {
      calls_.respond(caller, evaluation.response);
      return;
    }
  } else {
    evaluation.unseen = node_.host().groups();
    evaluation.deadline = context.clock.now() + context.election_timeout;
  }
  evaluations_[caller.node] = std::move(evaluation);
  schedule_tick(Duration());
}

std::string CanStopCheck::relay_blocker(const Request& request) const {
  const auto stays = [&request](NodeId member) { return member != request.member && request.alive.contains(member); };
  for (const peer::LinkStatus& link : node_.host().links()) {
    if (link.relay == request.member && stays(link.node) && std::ranges::none_of(link.possible_relays, stays)) {
      return node_.name_of(node_.identity().self) + " reaches " + node_.name_of(link.node) + " only through " +
             node_.name_of(request.member);
    }
  }
  return {};
}

bool CanStopCheck::evaluate_ping(Evaluation& evaluation) const {
  std::erase_if(evaluation.probes, [](const auto& probe) { return probe.second(); });
  const NodeId self = node_.identity().self;
  const Instant now = node_.context().clock.now();
  std::set<std::pair<NodeId, GroupId>>& stopped = evaluation.response.defects.stopped;
  stopped.clear();
  for (const auto& [group, probe] : evaluation.probes) {
    stopped.emplace(self, group);
  }
  for (const auto& [group, served] : node_.options().service.served_groups->by_id) {
    const bool lags = !served->serving().has_caught_up() || served->serving().is_far_behind(now);
    if (lags && served->poll_visible_index()) {  // a replica without a state machine only has to vote
      stopped.emplace(self, group);
    }
  }
  if (!stopped.empty() && now < evaluation.deadline) {
    return false;
  }
  for (const peer::LinkStatus& link : node_.host().links()) {
    if (!link.up) {
      evaluation.response.defects.unlinked.emplace(self, link.node);
    }
  }
  return true;
}

bool CanStopCheck::evaluate(Evaluation& evaluation) const {
  group::Host& host = node_.host();
  const Request& request = evaluation.request;
  Response& response = evaluation.response;
  for (std::size_t seen = 0; !evaluation.unseen.empty(); ++seen, evaluation.unseen.pop_back()) {
    if (seen == kGroupsEvaluatedPerSlice) {
      return false;
    }
    const GroupId group = evaluation.unseen.back();
    const auto has_set_aside = [group](const auto& service) { return service->is_set_aside(group); };
    if (!host.has_group(group) || std::ranges::any_of(node_.services(), has_set_aside)) {
      continue;
    }
    const consensus::CoreStatus status = host.status(group);
    if (status.role == consensus::Role::leader) {
      response.led.insert(group);
      if (shortfall_of(group, status.last, request)) {
        evaluation.unmet[group] = status.last;
      }
    } else if (status.membership.voters.empty() || status.membership.is_voter(request.member)) {
      response.held.insert(group);
    }
  }
  for (std::size_t seen = 0; seen < kGroupsEvaluatedPerSlice && !evaluation.unmet.empty(); ++seen) {
    const auto [group, index] = *evaluation.unmet.begin();
    if (!host.has_group(group) || host.status(group).role != consensus::Role::leader) {
      response.blocker = node_.name_of(group) + " is changing its leader; try again";
      return true;
    }
    if (const std::optional<Shortfall> shortfall = shortfall_of(group, index, request)) {
      if (shortfall->may_end_soon && node_.context().clock.now() < evaluation.deadline) {
        return false;
      }
      const bool is_changing = host.status(group).is_changing_members;
      if (is_changing) {
        response.blocker = node_.name_of(group) + " is changing its members; try again";
      } else {
        response.blocker = node_.name_of(group) + " would have no quorum without " + node_.name_of(request.member) +
                           (shortfall->reasons.empty() ? "" : ": " + join(shortfall->reasons, ", "));
      }
      return true;
    }
    evaluation.unmet.erase(group);
  }
  return evaluation.unmet.empty();
}

/// Never returns nullopt (safe to stop) while a membership change is uncommitted: the change may be undone, and the
/// former voters would then be needed again.
std::optional<CanStopCheck::Shortfall> CanStopCheck::shortfall_of(GroupId group, LogIndex index,
                                                                  const Request& request) const {
  const service::FollowingGroup evaluated{node_.host().status(group), node_.quorum_sizes_of(group)};
  const consensus::Membership& members = evaluated.status.membership;
  if (evaluated.status.is_changing_members) {
    return Shortfall{.may_end_soon = true};
  }
  if (!members.is_voter(request.member)) {
    return std::nullopt;
  }
  const std::vector<consensus::MemberProgress> progress = node_.host().replica(group).progress();
  Shortfall shortfall;
  std::set<NodeId> counted;
  for (const NodeId voter : members.all_nodes()) {
    if (voter == request.member || !members.is_voter(voter)) {
      continue;
    }
    const auto known = std::ranges::find(progress, voter, &consensus::MemberProgress::node);
    const bool has_log =
        voter == node_.identity().self || (known != progress.end() && known->match >= index && !known->is_in_repair);
    if (const std::string_view defect = defect_of(voter, group, has_log, request); defect.empty()) {
      counted.insert(voter);
    } else {
      shortfall.reasons.push_back(node_.name_of(voter).append(defect));
      shortfall.may_end_soon |= defect == kVoterLacksData;
    }
  }
  const auto could_lead = [&](NodeId leader) {
    return service::has_quorum(evaluated, [&](NodeId voter) {
      return counted.contains(voter) && !request.defects.unlinked.contains({leader, voter}) &&
             !request.defects.unlinked.contains({voter, leader});
    });
  };
  if (std::ranges::any_of(counted, could_lead)) {
    return std::nullopt;
  }
  for (const auto& [one, other] : request.defects.unlinked) {
    if (counted.contains(one) && counted.contains(other)) {
      shortfall.reasons.push_back(node_.name_of(one) + " has no link to " + node_.name_of(other));
      break;
    }
  }
  return shortfall;
}

/// Any pressure is a defect, because writes are soon refused unless a quorum has none (resource_table.h).
/// A defect that the target shares is ignored. The stop then takes no healthy voter away, and may be needed for the
/// cure, such as a higher memory limit on all members.
std::string_view CanStopCheck::defect_of(NodeId voter, GroupId group, bool has_log, const Request& request) const {
  if (!request.alive.contains(voter)) {
    return " is unreachable";
  }
  const group::ConditionMonitor& conditions = node_.host().conditions();
  const auto pressure_of = [&conditions](NodeId member) {
    const group::NodeCondition* const condition = conditions.find(member);
    return condition != nullptr ? std::min(condition->pressure(), group::Pressure::exhausted) : group::Pressure::none;
  };
  const auto hangs = [&conditions](NodeId member) {
    const group::NodeCondition* const condition = conditions.find(member);
    return condition != nullptr && condition->has_slow_disk && condition->write_stall > Duration();
  };
  if (pressure_of(voter) > pressure_of(request.member)) {
    return " is out of space";
  }
  if (hangs(voter) && !hangs(request.member)) {
    return " has a hung disk";
  }
  if (request.defects.stopped.contains({voter, group}) && !request.defects.stopped.contains({request.member, group})) {
    return " has a state machine that has stopped or lags";
  }
  return has_log ? "" : kVoterLacksData;
}

// ---- time ---------------------------------------------------------------------------------------------------

void CanStopCheck::on_tick(std::uint64_t) {
  const NodeContext& context = node_.context();
  bool has_unseen = false;
  for (auto next = evaluations_.begin(); next != evaluations_.end();) {
    Evaluation& evaluation = next->second;
    if (evaluation.request.is_ping() ? evaluate_ping(evaluation) : evaluate(evaluation)) {
      calls_.respond(evaluation.caller, evaluation.response);
      next = evaluations_.erase(next);
    } else {
      has_unseen = has_unseen || !evaluation.unseen.empty();
      ++next;
    }
  }
  if (check_ && check_->open_calls == 0) {
    end_round();
  }
  if (!check_ && !waiting_.empty()) {
    begin_check();
  }
  if (!timer_.is_armed() && !evaluations_.empty()) {
    schedule_tick(has_unseen ? Duration() : context.election_timeout / kEvaluationsPerElectionTimeout);
  }
}

void CanStopCheck::schedule_tick(Duration pause) { timer_.arm(node_.context().clock.now() + pause); }

}  // namespace quorate::node
