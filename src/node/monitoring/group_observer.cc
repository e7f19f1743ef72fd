#include "node/monitoring/group_observer.h"

#include <chrono>

#include "service/calls/member_calls.h"

namespace quorate::node {
namespace {

std::string_view words_of(group::SnapshotEvent::What what) {
  using What = group::SnapshotEvent::What;
  switch (what) {
    case What::sending: return "sending a snapshot";
    case What::sent: return "snapshot sent";
    case What::not_sent: return "snapshot not sent";
    case What::receiving: return "receiving a snapshot";
    case What::received: return "snapshot installed";
    case What::not_received: return "snapshot not installed; this member keeps its current state";
  }
  return "snapshot";
}

}  // namespace

std::string GroupObserver::names_of(const std::vector<NodeId>& members) const {
  std::string text;
  for (const NodeId member : members) {
    text += (text.empty() ? "" : ",") + node_.name_of(member);
  }
  return text.empty() ? "none" : text;
}

void GroupObserver::emit_notice(std::string_view message, std::vector<std::pair<std::string_view, std::string>> fields,
                                Notice::Topic topic) const {
  fields.emplace(fields.begin(), "group", std::to_string(subject_.group.value()));
  node_.context().notify({.message = message, .fields = std::move(fields), .topic = topic});
}

void GroupObserver::on_role_changed(const consensus::RoleChanged& change) {
  leader_changes_ += change.to == consensus::Role::leader || !change.leader.is_none() ? 1 : 0;
  if (subject_.history != nullptr) {
    subject_.history->on_role_changed(change, change.leader.is_none() ? "" : node_.name_of(change.leader));
  }
  if (subject_.elections != nullptr) {
    subject_.elections->on_role_changed(node_.context().clock.now(), change, node_.host().links());
  }
  if (!subject_.is_quiet) {
    emit_notice("role changed",
                {{"from", std::string(name_of(change.from))},
                 {"to", std::string(name_of(change.to))},
                 {"term", std::to_string(change.term.value())},
                 {"leader", change.leader.is_none() ? "none" : node_.name_of(change.leader)},
                 {"why", std::string(change.reason)}},
                Notice::Topic::leadership);
  }
  service_.on_role_changed(change);
}

void GroupObserver::on_configuration_changed(const consensus::ConfigurationChanged& change) {
  const consensus::Membership& members = change.membership;
  if (subject_.history != nullptr && change.committed) {
    subject_.history->add(history::EventKind::members,
                          "members that vote: " + names_of(members.voters) +
                              (members.learners.empty() ? "" : "; learners: " + names_of(members.learners)));
  }
  if (!subject_.is_quiet) {
    emit_notice(change.committed ? "membership committed" : "membership in use",
                {{"voters", names_of(members.voters)},
                 {"leaving", names_of(members.outgoing_voters)},
                 {"learners", names_of(members.learners)},
                 {"index", std::to_string(change.id.index.value())}});
  }
  service_.on_configuration_changed(change);
  if (subject_.on_members_restored && change.committed && change.id.index <= state_machine_.applied()) {
    subject_.on_members_restored();
  }
}

void GroupObserver::on_peer_down(NodeId node) {
  if (subject_.history != nullptr) {
    subject_.history->on_peer_down(node);
  }
  service_.on_peer_down(node);
}

void GroupObserver::on_loss_repaired() {
  emit_notice("log repair complete: this member has recovered all its data", {});
  service_.on_loss_repaired();
}

void GroupObserver::on_snapshot_event(const group::SnapshotEvent& event) {
  using What = group::SnapshotEvent::What;
  snapshots_.count(event);
  const std::string peer = node_.name_of(event.peer);
  if (subject_.history != nullptr && event.what != What::sending && event.what != What::receiving) {
    subject_.history->add(history::EventKind::snapshot,
                          std::string(words_of(event.what)) + ", peer " + peer +
                              (event.reason.empty() ? "" : ": " + std::string(event.reason)));
  }
  if (event.missing_bytes != 0) {
    const bool is_here = event.what == What::not_received;
    node_.context().notify(
        {.severity = Severity::warning,
         .message = is_here ? "this member cannot catch up: its disk has no room for a snapshot beside its state"
                            : "a member cannot catch up: its disk has no room for a snapshot beside its state",
         .fields = {{"group", std::to_string(subject_.group.value())},
                    {"peer", peer},
                    {"missing_bytes", std::to_string(event.missing_bytes)},
                    {"next",
                     "free that space or enlarge the disk. Or remove the member, and add it again with an empty "
                     "directory"}},
         .topic = Notice::Topic::snapshot});
  } else {
    emit_notice(words_of(event.what),
                {{"peer", peer},
                 {"index", std::to_string(event.index.value())},
                 {"records", std::to_string(event.records)},
                 {"bytes", std::to_string(event.bytes)},
                 {"wire_bytes", std::to_string(event.wire_bytes)},
                 {"ms", std::to_string(event.took / std::chrono::milliseconds(1))},
                 {"why", std::string(event.reason)}},
                Notice::Topic::snapshot);
  }
  service_.on_snapshot_event(event);
}

void GroupObserver::on_service_message(NodeId from, Buffer message) {
  if (subject_.calls == nullptr || !subject_.calls->on_message(from, message)) {
    service_.on_service_message(from, std::move(message));
  }
}

}  // namespace quorate::node
