#include "node/can_stop/can_stop_check.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "codec/field_list.h"
#include "group/conditions/condition_monitor.h"
#include "service/change_safety_checks.h"

namespace quorate::node {
namespace {

constexpr char kStopCheckKind = static_cast<char>(0xC0);
constexpr std::size_t kGroupsEvaluatedPerSlice = 1024;
constexpr int kEvaluationsPerElectionTimeout = 50;
constexpr std::string_view kVoterLacksData = " lacks data";

constexpr auto kIdPairFields = [](auto& field, auto& pair) { field.in_order(pair.first, pair.second); };
constexpr auto kStopCheckFields = [](auto& field, auto& message) {
  field.if_set(1, message.is_response);
  field(2, message.process);
  field(3, message.round);
  field(4, message.member);
  field.if_set(5, message.blocker);
  field(6, message.alive);
  field(7, message.led);
  field(8, message.held);
  field(9, message.unlinked, kIdPairFields);
  field(10, message.stopped, kIdPairFields);
};

}  // namespace

CanStopCheck::CanStopCheck(NodeAccess& node, GroupId carrier)
    : node_(node), carrier_(carrier), timer_(node.context().loop, Callback<>::to<&CanStopCheck::on_tick>(this)) {}

// ---- the requesting node ------------------------------------------------------------------------------------

void CanStopCheck::start_check(NodeId member, Done done) {
  waiting_.emplace_back(member, std::move(done));
  schedule_tick(Duration());
}

/// Starts one check for all waiting requests about the same member as the oldest. Requests that arrive during the check
/// wait for the next one, so that a result is never older than its request.
void CanStopCheck::begin_check() {
  Check& check = check_.emplace(Check{});
  check.findings.member = waiting_.front().first;
  for (auto& [member, done] : std::exchange(waiting_, {})) {
    if (member == check.findings.member) {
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
  begin_round(check, members, node_.context().election_timeout);
}

void CanStopCheck::begin_round(Check& check, const std::set<NodeId>& members, Duration time) {
  check.findings.process = node_.options().host.mesh.instance.start;
  check.findings.round = ++rounds_;
  check.awaited = members;
  check.deadline = node_.context().clock.now() + time;
  const Message request = check.findings;
  for (const NodeId member : members) {
    send(member, request);
  }
}

void CanStopCheck::on_response(NodeId from, Message response) {
  const bool is_stale =
      !check_ || response.process != check_->findings.process || response.round != check_->findings.round;
  if (is_stale || check_->awaited.erase(from) == 0) {
    return;
  }
  Message& findings = check_->findings;
  if (check_->is_ping_round && response.blocker.empty()) {
    findings.alive.insert(from);
    findings.unlinked.merge(response.unlinked);
    findings.stopped.merge(response.stopped);
  } else if (!check_->is_ping_round && findings.blocker.empty()) {
    findings.blocker = std::move(response.blocker);
  }
  findings.led.merge(response.led);
  findings.held.merge(response.held);
  schedule_tick(Duration());
}

void CanStopCheck::end_round() {
  if (check_->is_ping_round && !check_->findings.alive.empty()) {
    check_->is_ping_round = false;
    begin_round(*check_, check_->findings.alive, 2 * node_.context().election_timeout);
    return;
  }
  const Check ended = *std::exchange(check_, std::nullopt);
  const std::string blocker = conclude(ended);
  for (const Done& done : ended.done) {
    done(blocker);
  }
}

std::string CanStopCheck::conclude(const Check& check) const {
  const Message& findings = check.findings;
  if (!findings.blocker.empty()) {
    return findings.blocker;
  }
  if (!findings.alive.contains(node_.identity().self)) {
    const std::string absence = own_absence();
    return "this member" + (absence.empty() ? " is busy" : absence) + "; try another member";
  }
  if (!check.awaited.empty()) {
    return node_.name_of(*check.awaited.begin()) + " has not responded";
  }
  for (const GroupId group : findings.held) {
    if (!findings.led.contains(group)) {
      return node_.name_of(group) + " has no reachable leader";
    }
  }
  // Finally ask the services, because the checks above miss a group whose voters are all down.
  return node_.member_sync().needs(findings.member).value_or("");
}

// ---- the responding nodes -----------------------------------------------------------------------------------

std::string CanStopCheck::own_absence() const {
  if (node_.is_stopping()) {
    return " is stopping";
  }
  return node_.check_quarantine() ? "" : " is quarantined";
}

void CanStopCheck::on_request(NodeId from, Message request) {
  const NodeContext& context = node_.context();
  const std::string absence = own_absence();
  request.is_response = true;
  request.blocker = absence.empty() ? relay_blocker(request) : node_.name_of(node_.identity().self) + absence;
  if (!request.blocker.empty()) {
    send(from, request);
    return;
  }
  Evaluation evaluation{.response = std::move(request)};
  if (evaluation.response.alive.empty()) {
    for (const std::unique_ptr<Service>& service : node_.services()) {
      evaluation.probes.merge(service->probe_state_machines());
    }
    evaluation.deadline = context.clock.now() + context.election_timeout / 2;
    if (evaluate_ping(evaluation)) {
      send(from, evaluation.response);
      return;
    }
  } else {
    evaluation.unseen = node_.host().groups();
    evaluation.deadline = context.clock.now() + context.election_timeout;
  }
  evaluations_[from] = std::move(evaluation);
  schedule_tick(Duration());
}

std::string CanStopCheck::relay_blocker(const Message& request) const {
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
  std::set<std::pair<NodeId, GroupId>>& stopped = evaluation.response.stopped;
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
      evaluation.response.unlinked.emplace(self, link.node);
    }
  }
  return true;
}

bool CanStopCheck::evaluate(Evaluation& evaluation) const {
  group::Host& host = node_.host();
  Message& response = evaluation.response;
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
      if (shortfall_of(group, status.last, response)) {
        evaluation.unmet[group] = status.last;
      }
    } else if (status.membership.voters.empty() || status.membership.is_voter(response.member)) {
      response.held.insert(group);
    }
  }
  for (std::size_t seen = 0; seen < kGroupsEvaluatedPerSlice && !evaluation.unmet.empty(); ++seen) {
    const auto [group, index] = *evaluation.unmet.begin();
    if (!host.has_group(group) || host.status(group).role != consensus::Role::leader) {
      response.blocker = node_.name_of(group) + " is changing its leader; try again";
      return true;
    }
    if (const std::optional<Shortfall> shortfall = shortfall_of(group, index, response)) {
      if (shortfall->may_end_soon && node_.context().clock.now() < evaluation.deadline) {
        return false;
      }
      const bool is_changing = host.status(group).is_changing_members;
      if (is_changing) {
        response.blocker = node_.name_of(group) + " is changing its members; try again";
      } else {
        response.blocker = node_.name_of(group) + " would have no quorum without " + node_.name_of(response.member) +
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
                                                                  const Message& request) const {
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
      return counted.contains(voter) && !request.unlinked.contains({leader, voter}) &&
             !request.unlinked.contains({voter, leader});
    });
  };
  if (std::ranges::any_of(counted, could_lead)) {
    return std::nullopt;
  }
  for (const auto& [one, other] : request.unlinked) {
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
std::string_view CanStopCheck::defect_of(NodeId voter, GroupId group, bool has_log, const Message& request) const {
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
  if (request.stopped.contains({voter, group}) && !request.stopped.contains({request.member, group})) {
    return " has a state machine that has stopped or lags";
  }
  return has_log ? "" : kVoterLacksData;
}

// ---- messages and time --------------------------------------------------------------------------------------

bool CanStopCheck::is_message(ByteView bytes) { return bytes.starts_with(kStopCheckKind); }

void CanStopCheck::send(NodeId to, const Message& message) {
  std::string bytes = kStopCheckKind + codec::encode_message(message, kStopCheckFields);
  if (to == node_.identity().self) {
    on_message(to, bytes);
  } else {
    node_.host().replica(carrier_).send_service_message(to, Buffer::adopt(std::move(bytes)));
  }
}

void CanStopCheck::on_message(NodeId from, ByteView bytes) {
  bytes.remove_prefix(1);
  Message message;
  if (!codec::decode_into(bytes, message, kStopCheckFields)) {
    return;
  }
  message.is_response ? on_response(from, std::move(message)) : on_request(from, std::move(message));
}

void CanStopCheck::on_tick(std::uint64_t) {
  const NodeContext& context = node_.context();
  bool has_unseen = false;
  for (auto next = evaluations_.begin(); next != evaluations_.end();) {
    const bool is_ping = next->second.response.alive.empty();
    if (is_ping ? evaluate_ping(next->second) : evaluate(next->second)) {
      const auto ended = evaluations_.extract(next++);
      send(ended.key(), ended.mapped().response);
    } else {
      has_unseen = has_unseen || !next->second.unseen.empty();
      ++next;
    }
  }
  if (check_ && (check_->awaited.empty() || context.clock.now() >= check_->deadline)) {
    end_round();
  }
  if (!check_ && !waiting_.empty()) {
    begin_check();
  }
  if (!timer_.is_armed() && (check_ || !evaluations_.empty())) {
    schedule_tick(has_unseen ? Duration() : context.election_timeout / kEvaluationsPerElectionTimeout);
  }
}

void CanStopCheck::schedule_tick(Duration pause) { timer_.arm(node_.context().clock.now() + pause); }

}  // namespace quorate::node
