#include "library/service/placement/replica_survey.h"

#include <utility>

#include "cluster/recovery/log_copy.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/membership_codec.h"
#include "node/replicas/erasure_proof.h"
#include "service/change_safety_checks.h"

namespace quorate::library {

Buffer ReplicaCall::encode_members(const consensus::Membership& members) {
  return consensus::encode_membership(members);
}

std::optional<consensus::Membership> ReplicaCall::decode_members(ByteView bytes) {
  return consensus::decode_membership(bytes).value_or(consensus::Membership());
}

Buffer ReplicaCall::encode_lineage(const group::Lineage& lineage) {
  codec::Writer out;
  group::write_lineage(out, lineage);
  return out.take_buffer();
}

std::optional<group::Lineage> ReplicaCall::decode_lineage(ByteView bytes) {
  codec::Reader in(bytes);
  return group::read_lineage(in).value_or(group::Lineage());
}

void ReplicaSurvey::ask(GroupId group, const std::vector<NodeId>& members, std::function<void(ReplicaReports)> done) {
  const cluster::GroupPlacement* const placed = node_.member_group()->table().placement_of(group);
  const ReplicaCall::Request request{.group = group, .origin = placed == nullptr ? GroupId() : placed->origin};
  const node::NodeContext& context = node_.context();
  const Instant deadline = context.clock.now() + context.election_timeout;
  const std::uint64_t number = ++last_round_;
  Round& round = rounds_[number] = {.done = std::move(done)};
  for (const NodeId member : members) {
    if (member != context.self && node_.member_sync().members().is_linked(member) &&
        node_.calls().call<ReplicaCall>(call_scope_, member, request, deadline,
                                        std::bind_front(&ReplicaSurvey::on_response, this, number, member))) {
      ++round.awaited;
    }
  }
  on_response(number, context.self, own_report(request));
}

void ReplicaSurvey::serve() {
  node_.calls().serve<ReplicaCall>([this](const auto& caller, const ReplicaCall::Request& request) {
    if (node_.member_group()->has_caught_up()) {
      node_.calls().respond(caller, own_report(request));
    } else {
      node_.calls().refuse(caller);
    }
  });
}

ReplicaReport ReplicaSurvey::own_report(const ReplicaCall::Request& request) const {
  const GroupId group = replicas_.running_service(request.group) != nullptr ? request.group : request.origin;
  const GroupService* const service = replicas_.running_service(group);
  if (service == nullptr) {
    return {};
  }
  group::Replica& replica = node_.host().replica(group);
  const consensus::CoreStatus core = replica.status();
  const StateMachineStatus state_machine = service->status();
  const cluster::LogCopy log = cluster::survey_log(replica);
  const auto is_linked = [this](NodeId voter) { return node_.member_sync().members().is_linked(voter); };
  return {.group = group,
          .last = log.last,
          .is_sound = log.is_sound(),
          .reaches_majority =
              !core.leader.is_none() && !core.membership.voters.empty() && service::has_quorum({core}, is_linked),
          .is_running = state_machine.is_open && !state_machine.stopped && state_machine.pending_loads == 0,
          .applied = state_machine.applied,
          .members = log.membership,
          .slots = log.has_independent_slots ? group::SlotTerms{log.lineage, log.committed, log.uncommitted}
                                             : group::SlotTerms(),
          .log = node::encode_held_history({log.lineage}),
          .testimony = node::testimony_of(replica),
          .committed = log.committed};
}

void ReplicaSurvey::on_response(std::uint64_t number, NodeId member, std::optional<ReplicaReport> report) {
  Round& round = rounds_.at(number);
  if (report) {
    round.reports[member] = std::move(*report);
  }
  if (--round.awaited == 0) {
    const auto ended = rounds_.extract(number);
    ended.mapped().done(std::move(ended.mapped().reports));
  }
}

}  // namespace quorate::library
