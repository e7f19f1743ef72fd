#include "library/service/placement/replica_survey.h"

#include <utility>

#include "cluster/recovery/log_copy.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/membership_codec.h"
#include "node/replicas/erasure_proof.h"
#include "service/change_safety_checks.h"

namespace quorate::library {
namespace {

/// Empty unless the log has independent slots.
void write_slots(codec::Writer& out, const cluster::LogCopy& log) {
  const cluster::LogCopy slots = log.has_independent_slots ? log : cluster::LogCopy();
  group::write_lineage(out, slots.lineage);
  out.u64(slots.committed.value());
  out.varint(slots.uncommitted.size());
  for (const consensus::AcceptedRun& run : slots.uncommitted) {
    for (const std::uint64_t field : {run.first.value(), run.last.value(), run.term.value(), run.accepted.value()}) {
      out.varint(field);
    }
  }
}

group::SlotTerms read_slots(codec::Reader& in) {
  group::SlotTerms slots{group::read_lineage(in).value_or(group::Lineage()), LogIndex(in.u64())};
  for (std::uint64_t left = in.varint(); left > 0 && in.ok(); --left) {
    slots.uncommitted.push_back({LogIndex(in.varint()), LogIndex(in.varint()), Term(in.varint()), Term(in.varint())});
  }
  return slots;
}

}  // namespace

void ReplicaSurvey::ask(GroupId group, const std::vector<NodeId>& members, std::function<void(ReplicaReports)> done) {
  const cluster::GroupPlacement* const placed = node_.member_group()->table().placement_of(group);
  codec::Writer out;
  out.u64(group.value());
  out.u64(placed == nullptr ? 0 : placed->origin.value());
  const Buffer query = out.take_buffer();
  const node::NodeContext& context = node_.context();
  Round& round = rounds_[++last_round_] = {.done = std::move(done)};
  for (const NodeId member : members) {
    if (member != context.self && node_.member_sync().members().is_linked(member)) {
      ++round.awaited;
      node_.member_group()->query(member, query, context.clock.now() + context.election_timeout,
                                  service::ResponseCallback::to<&ReplicaSurvey::on_response>(this, last_round_));
    }
  }
  on_response(last_round_, {.body = respond(query.view())});
}

Buffer ReplicaSurvey::respond(ByteView query) const {
  codec::Reader in(query);
  codec::Writer out;
  out.u64(node_.identity().self.value());
  for (const GroupId group : {GroupId(in.u64()), GroupId(in.u64())}) {
    if (const GroupService* const service = replicas_.running_service(group)) {
      group::Replica& replica = node_.host().replica(group);
      const consensus::CoreStatus core = replica.status();
      const StateMachineStatus state_machine = service->status();
      const cluster::LogCopy log = cluster::survey_log(replica);
      const auto is_linked = [this](NodeId voter) { return node_.member_sync().members().is_linked(voter); };
      out.u64(group.value());
      out.u64(log.last.index.value());
      out.u64(log.last.term.value());
      out.u8(log.is_sound());
      out.u8(!core.leader.is_none() && !core.membership.voters.empty() && service::has_quorum({core}, is_linked));
      out.u8(state_machine.is_open && !state_machine.stopped && state_machine.pending_loads == 0);
      out.u64(state_machine.applied);
      out.sized_bytes(consensus::encode_membership(log.membership).view());
      write_slots(out, log);
      out.sized_bytes(node::encode_held_history({log.lineage}));
      out.sized_bytes(node::testimony_of(replica));
      out.u64(log.committed.value());
      break;
    }
  }
  return out.take_buffer();
}

void ReplicaSurvey::on_response(std::uint64_t number, const service::Response& response) {
  Round& round = rounds_.at(number);
  codec::Reader in(response.body.view());
  const NodeId member(in.u64());
  ReplicaReport report;
  if (!in.at_end()) {
    report = {GroupId(in.u64()), {LogIndex(in.u64()), Term(in.u64())}, in.u8() != 0, in.u8() != 0, in.u8() != 0,
              in.u64()};
    report.members = consensus::decode_membership(in.sized_bytes()).value_or(consensus::Membership());
    report.slots = read_slots(in);
    report.log = in.sized_bytes();
    report.testimony = in.sized_bytes();
    if (!in.at_end()) {
      report.committed = LogIndex(in.u64());
    }
  }
  if (response.outcome == service::Outcome::ok && in.ok()) {
    round.reports[member] = std::move(report);
  }
  if (--round.awaited == 0) {
    const auto ended = rounds_.extract(number);
    ended.mapped().done(std::move(ended.mapped().reports));
  }
}

}  // namespace quorate::library
