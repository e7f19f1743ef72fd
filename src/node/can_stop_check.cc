#include "node/can_stop_check.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "node/node.h"
#include "service/change_safety_checks.h"

namespace quorate::node {
namespace {

constexpr char kStopCheckKind = static_cast<char>(0xC0);
constexpr std::size_t kMaxWaitingChecks = 64;
constexpr std::size_t kGroupsEvaluatedPerSlice = 1024;
constexpr int kEvaluationsPerElectionTimeout = 50;

}  // namespace

CanStopCheck::CanStopCheck(Node& node, GroupId carrier)
    : node_(node), carrier_(carrier), timer_(node.context().loop, Callback<>::to<&CanStopCheck::on_tick>(this)) {}

// ---- the requesting node ------------------------------------------------------------------------------------

void CanStopCheck::start_check(NodeId member, Done done) {
  if (waiting_.size() >= kMaxWaitingChecks) {
    done(std::to_string(kMaxWaitingChecks) + " checks are already pending; try again");
  } else {
    waiting_.emplace_back(member, std::move(done));
    schedule_tick(Duration());
  }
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
  if (!check_ || response.process != check_->findings.process || response.round != check_->findings.round ||
      check_->awaited.erase(from) == 0) {
    return;
  }
  Message& findings = check_->findings;
  if (check_->is_ping_round && response.blocker.empty()) {
    findings.alive.insert(from);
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
    return "this member is stopping; try another member";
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

void CanStopCheck::on_request(NodeId from, Message request) {
  request.is_response = true;
  request.blocker = node_.is_stopping() ? node_.name_of(node_.identity().self) + " is stopping" : "";
  if (request.alive.empty() || node_.is_stopping()) {
    send(from, request);
    return;
  }
  const NodeContext& context = node_.context();
  evaluations_[from] = {.response = std::move(request),
                        .unseen = node_.host().groups(),
                        .deadline = context.clock.now() + context.election_timeout};
  schedule_tick(Duration());
}

bool CanStopCheck::evaluate(Evaluation& evaluation) const {
  group::Host& host = node_.host();
  Message& response = evaluation.response;
  for (std::size_t seen = 0; !evaluation.unseen.empty(); ++seen, evaluation.unseen.pop_back()) {
    if (seen == kGroupsEvaluatedPerSlice) {
      return false;
    }
    const GroupId group = evaluation.unseen.back();
    if (!host.has_group(group)) {
      continue;
    }
    const consensus::CoreStatus status = host.status(group);
    if (status.role == consensus::Role::leader) {
      response.led.insert(group);
      if (missing_voters(group, status.last, response)) {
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
    if (const std::optional<std::vector<NodeId>> missing = missing_voters(group, index, response)) {
      const auto is_alive = [&response](NodeId voter) { return response.alive.contains(voter); };
      const bool is_changing = host.status(group).is_changing_members;
      if ((is_changing || std::ranges::any_of(*missing, is_alive)) &&
          node_.context().clock.now() < evaluation.deadline) {
        return false;
      }
      const auto explain = [&](NodeId voter) {
        return node_.name_of(voter) + (is_alive(voter) ? " lacks data" : " is unreachable");
      };
      response.blocker = is_changing ? node_.name_of(group) + " is changing its members; try again"
                                     : node_.name_of(group) + " would have no quorum without " +
                                           node_.name_of(response.member) +
                                           (missing->empty() ? "" : ": " + join(*missing, ", ", explain));
      return true;
    }
    evaluation.unmet.erase(group);
  }
  return evaluation.unmet.empty();
}

/// Never returns nullopt (safe to stop) while a membership change is uncommitted: the change may be undone, and the
/// former voters would then be needed again.
std::optional<std::vector<NodeId>> CanStopCheck::missing_voters(GroupId group, LogIndex index,
                                                                const Message& request) const {
  const service::FollowingGroup evaluated{node_.host().status(group), node_.quorum_sizes_of(group)};
  const std::vector<consensus::MemberProgress> progress = node_.host().replica(group).progress();
  const auto counts = [&](NodeId voter) {
    const auto known = std::ranges::find(progress, voter, &consensus::MemberProgress::node);
    const bool has_log =
        voter == node_.identity().self || (known != progress.end() && known->match >= index && !known->is_in_repair);
    return voter != request.member && request.alive.contains(voter) && has_log;
  };
  const consensus::Membership& members = evaluated.status.membership;
  if (!evaluated.status.is_changing_members &&
      (!members.is_voter(request.member) || service::has_quorum(evaluated, counts))) {
    return std::nullopt;
  }
  std::vector<NodeId> missing = members.all_nodes();
  std::erase_if(missing,
                [&](NodeId node) { return node == request.member || !members.is_voter(node) || counts(node); });
  return missing;
}

// ---- messages and time --------------------------------------------------------------------------------------

bool CanStopCheck::is_message(ByteView bytes) { return bytes.starts_with(kStopCheckKind); }

void CanStopCheck::send(NodeId to, const Message& message) {
  codec::FieldWriter out;
  out.number_if_set(1, message.is_response).number(2, message.process).number(3, message.round);
  out.number(4, message.member.value()).bytes_if_set(5, message.blocker);
  const auto add = [&out](std::uint32_t field, const auto& ids) {
    for (const auto id : ids) {
      out.number(field, id.value());
    }
  };
  add(6, message.alive);
  add(7, message.led);
  add(8, message.held);
  std::string bytes = kStopCheckKind + out.take();
  if (to == node_.identity().self) {
    on_message(to, bytes);
  } else {
    node_.host().replica(carrier_).send_service_message(to, Buffer::adopt(std::move(bytes)));
  }
}

void CanStopCheck::on_message(NodeId from, ByteView bytes) {
  bytes.remove_prefix(1);
  Message message;
  std::uint64_t member = 0;
  if (!codec::read_fields<1, 2, 3, 4, 5>(bytes, message.is_response, message.process, message.round, member,
                                         message.blocker)) {
    return;
  }
  message.member = NodeId(member);
  for (codec::FieldReader field(bytes); field.next();) {
    if (field.is_varint(6)) {
      message.alive.emplace(field.value());
    } else if (field.is_varint(7) || field.is_varint(8)) {
      (field.number() == 7 ? message.led : message.held).emplace(field.value());
    }
  }
  message.is_response ? on_response(from, std::move(message)) : on_request(from, std::move(message));
}

void CanStopCheck::on_tick(std::uint64_t) {
  const NodeContext& context = node_.context();
  bool has_unseen = false;
  for (auto next = evaluations_.begin(); next != evaluations_.end();) {
    if (evaluate(next->second)) {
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
