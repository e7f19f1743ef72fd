#include "node/serving/serving_monitor.h"

#include <algorithm>
#include <optional>
#include <set>

#include "group/conditions/condition_monitor.h"
#include "service/serving/group_progress.h"

namespace quorate::node {
namespace {

using ClientsOfReplica = group::ReplicaProgress::Clients;

constexpr int kTicksPerMaxLag = 12;
/// Gossip can be lost, and a link can be new. So each report also repeats this many groups, in turn.
constexpr std::size_t kRepeatedGroups = 64;

}  // namespace

ServingMonitor::ServingMonitor(const NodeView& node, env::Loop& loop, Duration max_lag)
    : node_(node), interval_(max_lag / kTicksPerMaxLag), timer_(loop, Callback<>::to<&ServingMonitor::on_tick>(this)) {}

bool ServingMonitor::is_running(GroupId group) const {
  return groups_.by_id.contains(group) && node_.host().has_group(group);
}

void ServingMonitor::on_tick(std::uint64_t) {
  timer_.arm(node_.context().clock.now() + interval_);
  collect_peer_reports();
  saturated_peers_.clear();
  for (const peer::LinkStatus& link : node_.host().links()) {
    if (link.is_peer_saturated) {
      saturated_peers_.push_back(link.node);
    }
  }
  const bool is_quarantined = node_.host().history().quarantine.has_value();
  for (const auto& [group, served] : groups_.by_id) {
    if (is_running(group)) {
      update(group, *served, is_quarantined);
    }
  }
}

void ServingMonitor::collect_peer_reports() {
  const std::map<NodeId, group::NodeCondition>& peers = node_.host().conditions().peers();
  std::erase_if(reports_, [this](const auto& one) { return !is_running(one.first); });
  for (auto& [group, reports] : reports_) {
    std::erase_if(reports.peers, [&peers](const auto& one) { return !peers.contains(one.first); });
  }
  for (const auto& [peer, condition] : peers) {
    for (const group::ReplicaProgress& report : condition.progress) {
      if (is_running(report.group)) {
        reports_[report.group].peers[peer] = report;
      }
    }
  }
}

void ServingMonitor::update(GroupId group, service::ServedGroup& served, bool is_quarantined) {
  Reports& reports = reports_[group];
  const consensus::CoreStatus status = node_.host().status(group);
  if (!status.membership.voters.empty()) {
    std::erase_if(reports.peers, [&status](const auto& one) { return !status.membership.contains(one.first); });
  }
  service::ServingFacts facts{.applied = LogIndex(UINT64_MAX)};  // a state machine that does not run has no lag
  if (const std::optional<LogIndex> visible = served.poll_visible_index()) {
    facts = service::compare_progress(node_.context().self, *visible, status.membership, reports.peers);
    const std::optional<Instant> snapshot = node_.host().replica(group).receives_snapshot_since();
    if (snapshot && !status.leader.is_none()) {
      facts.snapshot_time = node_.context().clock.now() - *snapshot;
    }
  }
  facts.obstacle = is_quarantined ? service::Obstacle::quarantine : obstacle_of(group, status);
  served.on_tick(facts);

  const ClientsOfReplica before = reports.own.clients;
  reports.own = own_progress(group, served);
  const bool has_left = before != ClientsOfReplica::sent_away && reports.own.clients == ClientsOfReplica::sent_away;
  const bool has_returned = before == ClientsOfReplica::sent_away && reports.own.clients == ClientsOfReplica::served;
  if (has_left || has_returned) {
    log_change(group, served.serving());
  }
}

group::ReplicaProgress ServingMonitor::own_progress(GroupId group, service::ServedGroup& served) const {
  const std::optional<LogIndex> visible = served.poll_visible_index();
  if (!visible || !served.serving().has_caught_up()) {
    return {.group = group};
  }
  return {group, *visible, served.serving().is_serving() ? ClientsOfReplica::served : ClientsOfReplica::sent_away};
}

service::Obstacle ServingMonitor::obstacle_of(GroupId group, const consensus::CoreStatus& status) const {
  const group::ConditionMonitor& conditions = node_.host().conditions();
  const group::Replica& replica = node_.host().replica(group);
  // A new member is missing from the memberships in older entries too, until it has caught up.
  const bool is_excluded = !status.membership.contains(node_.context().self) && !status.is_changing_members;
  if (is_excluded && find(group)->has_caught_up()) {
    return service::Obstacle::removal;
  }
  if (conditions.own().is_exhausted()) {
    switch (conditions.own().shortage().resource) {
      case group::Resource::disk: return service::Obstacle::full_disk;
      case group::Resource::inodes: return service::Obstacle::full_inodes;
      case group::Resource::memory: return service::Obstacle::full_memory;
    }
  }
  if (replica.receives_snapshot_since()) {
    return service::Obstacle::snapshot;
  }
  if (status.loss.kind != consensus::Loss::Kind::none || replica.has_untrusted_state()) {
    return service::Obstacle::log_repair;
  }
  if (conditions.load().lacks_cpu() && !conditions.own().has_slow_disk) {
    return service::Obstacle::cpu_limit;
  }
  if (conditions.own().has_slow_disk || conditions.own().write_stall > Duration()) {
    return service::Obstacle::slow_disk;
  }
  if (std::ranges::count(saturated_peers_, status.leader) > 0) {
    return service::Obstacle::slow_link;
  }
  return service::Obstacle::none;
}

void ServingMonitor::log_change(GroupId group, const service::ServingState& state) const {
  if (state.is_serving()) {
    node_.environment().traces.trace({"node.serves_again", group.value()});
    node_.context().notify({Severity::info, "this member serves clients again", {{"service", node_.name_of(group)}}});
  } else {
    node_.environment().traces.trace({"node.sends_clients_away", group.value()});
    node_.context().notify({Severity::warning,
                            "this member sends its clients to other members",
                            {{"service", node_.name_of(group)}, {"why", state.reason()}}});
  }
}

group::ProgressReport ServingMonitor::report_progress() {
  group::ProgressReport report;
  auto next = reports_.upper_bound(last_repeated_);
  for (std::size_t i = 0; i < reports_.size() && report.replicas.size() < group::kMaxReportedReplicas; ++i, ++next) {
    if (next == reports_.end()) {
      next = reports_.begin();
    }
    Reports& reports = next->second;
    const bool has_changed = reports.own != reports.gossiped;
    if (i < kRepeatedGroups) {
      last_repeated_ = next->first;
    } else if (!has_changed) {
      continue;
    }
    report.has_news = report.has_news || has_changed;
    reports.gossiped = report.replicas.emplace_back(reports.own);
  }
  return report;
}

// ---- readiness ----------------------------------------------------------------------------------------------

const service::ServingState* ServingMonitor::find(GroupId group) const {
  const auto found = groups_.by_id.find(group);
  return found == groups_.by_id.end() ? nullptr : &found->second->serving();
}

/// Under overload, each node may lag in another group. A load balancer must then keep all of them.
bool ServingMonitor::does_every_peer_lag() const {
  std::set<NodeId> lagging;
  std::set<NodeId> started;
  for (const auto& [group, reports] : reports_) {
    for (const auto& [peer, report] : reports.peers) {
      if (report.clients != ClientsOfReplica::none) {
        started.insert(peer);
      }
      if (report.clients == ClientsOfReplica::sent_away) {
        lagging.insert(peer);
      }
    }
  }
  return !lagging.empty() && lagging == started;
}

std::string ServingMonitor::unready_reason(GroupId group) const {
  const auto found = groups_.by_id.find(group);
  if (found == groups_.by_id.end() || !is_running(group)) {
    return {};
  }
  service::ServedGroup& served = *found->second;
  if (!served.serving().sends_clients_away(node_.context().clock.now()) || !served.poll_visible_index()) {
    return {};
  }
  return does_every_peer_lag() ? std::string() : served.serving().reason();
}

std::string ServingMonitor::unready_reason() const {
  for (const auto& [group, served] : groups_.by_id) {
    if (std::string reason = unready_reason(group); !reason.empty()) {
      return reason;
    }
  }
  return {};
}

}  // namespace quorate::node
