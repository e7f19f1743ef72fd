#include "server/health/announced_group.h"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace quorate::server {
namespace {

std::string_view words_of(group::SnapshotNews::What what) {
  using What = group::SnapshotNews::What;
  switch (what) {
    case What::sending: return "sending a snapshot";
    case What::sent: return "snapshot sent";
    case What::not_sent: return "snapshot not sent";
    case What::receiving: return "receiving a snapshot";
    case What::received: return "snapshot installed";
    case What::not_received: return "snapshot not installed; this member keeps its present state";
  }
  return "snapshot";
}

}  // namespace

AnnouncedGroup::AnnouncedGroup(GroupId group, group::GroupEvents& service, const state::StateMachine& machine,
                               EventLog& log, history::NodeHistory* history, bool quiet, NameOf name_of,
                               std::function<void()> learn_members)
    : group_(group),
      service_(service),
      machine_(machine),
      log_(log),
      history_(history),
      quiet_(quiet),
      name_of_(std::move(name_of)),
      learn_members_(std::move(learn_members)) {}

std::string AnnouncedGroup::names_of(const std::vector<NodeId>& members) const {
  std::string text;
  for (const NodeId member : members) {
    text += (text.empty() ? "" : ",") + name_of_(member);
  }
  return text.empty() ? "none" : text;
}

void AnnouncedGroup::on_role_changed(const consensus::RoleChanged& change) {
  leader_changes_ += change.to == consensus::Role::leader || !change.leader.is_none() ? 1 : 0;
  if (history_ != nullptr) {
    history_->on_role_changed(change, change.leader.is_none() ? "" : name_of_(change.leader));
  }
  if (!quiet_) {
    log_.info("role changed", {{"group", std::to_string(group_.value())},
                               {"from", std::string(name_of(change.from))},
                               {"to", std::string(name_of(change.to))},
                               {"term", std::to_string(change.term.value())},
                               {"leader", change.leader.is_none() ? "none" : name_of_(change.leader)},
                               {"why", std::string(change.why)}});
  }
  service_.on_role_changed(change);
}

void AnnouncedGroup::on_dropped(RequestId request_id, consensus::Dropped::Outcome outcome) {
  service_.on_dropped(request_id, outcome);
}

void AnnouncedGroup::on_configuration_changed(const consensus::ConfigurationChanged& change) {
  if (history_ != nullptr && change.committed) {
    const std::vector<NodeId>& learners = change.membership.learners;
    history_->add(history::EventKind::members, "members that vote: " + names_of(change.membership.voters) +
                                                   (learners.empty() ? "" : "; learners: " + names_of(learners)));
  }
  if (!quiet_) {
    log_.info(change.committed ? "membership committed" : "membership in use",
              {{"group", std::to_string(group_.value())},
               {"voters", names_of(change.membership.voters)},
               {"leaving", names_of(change.membership.outgoing_voters)},
               {"learners", names_of(change.membership.learners)},
               {"index", std::to_string(change.id.index.value())}});
  }
  service_.on_configuration_changed(change);
  if (change.committed && change.id.index <= machine_.executed()) {
    learn_members_();
  }
}

void AnnouncedGroup::on_reconfiguration_refused(RequestId request_id, consensus::ReconfigureRefusal why) {
  service_.on_reconfiguration_refused(request_id, why);
}

void AnnouncedGroup::on_read_ready(RequestId request_id) { service_.on_read_ready(request_id); }

void AnnouncedGroup::on_service_message(NodeId from, Buffer message) {
  service_.on_service_message(from, std::move(message));
}

void AnnouncedGroup::on_peer_down(NodeId node) {
  if (history_ != nullptr) {
    history_->on_peer_down(node);
  }
  service_.on_peer_down(node);
}

void AnnouncedGroup::on_loss_made_good() {
  log_.info("repaired: this member has all its data again", {{"group", std::to_string(group_.value())}});
}

void AnnouncedGroup::on_snapshot_news(const group::SnapshotNews& news) {
  snapshots_.count(news);
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(news.took).count();
  const bool is_end =
      news.what != group::SnapshotNews::What::sending && news.what != group::SnapshotNews::What::receiving;
  if (history_ != nullptr && is_end) {
    history_->add(history::EventKind::snapshot, std::string(words_of(news.what)) + ", peer " + name_of_(news.peer) +
                                                    (news.why.empty() ? "" : ": " + std::string(news.why)));
  }
  log_.info(words_of(news.what), {{"group", std::to_string(group_.value())},
                                  {"peer", name_of_(news.peer)},
                                  {"index", std::to_string(news.index.value())},
                                  {"records", std::to_string(news.records)},
                                  {"bytes", std::to_string(news.bytes)},
                                  {"ms", std::to_string(ms)},
                                  {"why", std::string(news.why)}});
}

void AnnouncedGroup::on_compacted(std::uint64_t, const service::AutoCompaction::Report& report) {
  log_.write(report.done ? Level::info : Level::warn,
             report.done ? "compacted by --auto-compaction-retention"
                         : "automatic compaction failed; it is tried again at the next interval",
             {{"group", std::to_string(group_.value())}, {"revision", std::to_string(report.revision)}});
}

}  // namespace quorate::server
