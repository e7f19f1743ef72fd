#include "node/monitoring/health_monitor.h"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <iterator>
#include <utility>

#include "base/utc_text.h"
#include "cluster/recovery/log_copy.h"
#include "group/conditions/condition_monitor.h"
#include "group/range_groups.h"
#include "group/replica/log_reader.h"
#include "node/consistency/consistency_check.h"
#include "node/monitoring/history_report.h"

namespace quorate::node {
namespace {

constexpr Duration kTickInterval = std::chrono::seconds(1);

std::string span_text(Duration span) {
  const auto seconds = span / std::chrono::seconds(1);
  return seconds < 120 ? std::to_string(seconds) + " s" : std::to_string(seconds / 60) + " min";
}

std::vector<health::ResourceUsage> data_resources(const group::ConditionMonitor& conditions) {
  const auto drops_entries = [&conditions](group::Pressure pressure) {
    return conditions.own().drops_data && pressure >= group::Pressure::exhausted;
  };
  const auto usage_of = [&](health::Resource resource, const group::Occupancy& state) {
    return health::ResourceUsage{.resource = resource,
                                 .used = state.used,
                                 .limit = state.limit,
                                 .is_full = state.pressure != group::Pressure::none,
                                 .drops_entries = drops_entries(state.pressure)};
  };
  const group::DiskState& disk = conditions.own().disk;
  std::vector<health::ResourceUsage> resources = {
      usage_of(health::Resource::memory, conditions.data_memory()),
      {.resource = health::Resource::disk,
       .used = disk.total_bytes - std::min(disk.total_bytes, disk.free_bytes),
       .limit = disk.total_bytes - std::min(disk.total_bytes, disk.reserve_bytes),
       .is_full = conditions.is_below_reserve(),
       .drops_entries = drops_entries(disk.pressure)},
      usage_of(health::Resource::inodes, conditions.inodes())};
  std::erase_if(resources, [](const health::ResourceUsage& usage) { return usage.limit == 0 && !usage.is_full; });
  return resources;
}

bool awaits_first_commit(group::Replica& replica) {
  const consensus::CoreStatus status = replica.status();
  return group::LogReader::of(replica).history().lineage.term_at(status.commit) != status.term;
}

}  // namespace

HealthMonitor::HealthMonitor(NodeAccess& node, NodeEvents& owner)
    : node_(node),
      owner_(owner),
      context_(node.context()),
      trends_(context_.election_timeout),
      conditions_(context_.election_timeout) {
  timer_.arm(context_.clock.now());
}

void HealthMonitor::on_tick(std::uint64_t) {
  const Instant now = context_.clock.now();
  const Duration lateness = now - timer_.deadline();
  timer_.arm(now + kTickInterval);
  history::Reading reading = owner_.read_syncs();
  const std::vector<peer::LinkStatus> links = node_.host().links();
  load_.observe(now, lateness, links);
  if (has_begun_) {  // syncs during startup do not count
    trends_.note_sync(now, reading.longest_sync);
    for (const auto& service : node_.services()) {
      node_.elections_of(*service).observe(now, {reading.longest_sync, lateness, links});
    }
  }
  const health::NodeReport state = report();
  has_begun_ = has_begun_ || node_.is_ready() || !state.services.front().leader.is_none();
  if (!has_begun_ || node_.is_stopping()) {
    return;
  }
  for (const health::ConditionEvent& event : conditions_.observe(now, state)) {
    announce(event);
  }
  reading.commit = state.services.front().commit;
  for (const peer::LinkStatus& link : links) {
    if (link.up) {
      reading.round_trips.push_back({link.node, link.round_trip});
    }
  }
  node_.history().observe(std::move(reading));
}

void HealthMonitor::announce(const health::ConditionEvent& event) {
  const health::Finding& finding = event.finding;
  const Duration lasted = context_.clock.now() - event.since;
  if (event.is_over) {
    context_.notify({Severity::info, finding.resolved_message, {{"after", span_text(lasted)}}});
    node_.history().add(history::EventKind::recovery, finding.resolved_message, finding.kind);
    return;
  }
  const std::string since = utc_text(context_.clock.wall().unix_ms - lasted / std::chrono::milliseconds(1));
  context_.notify({Severity::warning,
                   finding.headline,
                   {{"since", since}, {"means", finding.impact}, {"do", finding.advice}},
                   finding.is_server_advice});
  node_.history().add(history::EventKind::condition, finding.headline, finding.kind);
}

health::NodeReport HealthMonitor::report() {
  const group::NodeCondition& own = node_.host().conditions().own();
  health::NodeReport report{.self = context_.self,
                            .name = node_.options().published.name,
                            .cluster = node_.identity().cluster,
                            .process = node_.options().host.mesh.instance.start,
                            .disk = {.free_bytes = own.disk.free_bytes,
                                     .total_bytes = own.disk.total_bytes,
                                     .is_slow = own.has_slow_disk,
                                     .reserve_bytes = own.disk.reserve_bytes,
                                     .is_below_reserve = node_.host().conditions().is_below_reserve()},
                            .responds_slowly = own.is_slow,
                            .version = node_.options().core.version,
                            .max_cluster_version = node_.options().service.max_cluster_version,
                            .host_label = node_.options().host_label};
  report.disk.has_hung_engine = node_.host().conditions().has_hung_engine();
  if (const group::LoopLoad& load = node_.host().conditions().load(); load.lacks_cpu()) {
    report.exhausted_millicores = static_cast<std::uint64_t>(std::llround(1000 * load.cores()));
  }
  report.resources = data_resources(node_.host().conditions());
  std::ranges::copy(owner_.client_resources(), std::back_inserter(report.resources));
  owner_.report_files(report);
  for (const auto& service : node_.services()) {
    if (const std::vector<GroupId> groups = node_.groups_of(*service); !groups.empty()) {
      report.services.push_back(describe(*service, groups));
    }
  }
  if (node_.consistency() != nullptr) {
    for (auto& [group, finding] : node_.consistency()->findings()) {
      // The node does not know the service of a range, so the first service reports it.
      const auto owner = std::ranges::find(report.services, group, &health::ServiceReport::first_group);
      (owner == report.services.end() ? report.services.front() : *owner).alarms.push_back(std::move(finding));
    }
  }
  for (const GroupId group : node_.host().absent_groups()) {
    if (group::is_range(group)) {
      break;  // the remaining groups get no service report of their own
    }
    health::ServiceReport& absent = report.services.emplace_back(owner_.describe_absent(group));
    absent.first_group = group;
    absent.is_hosted = false;
  }
  add_peers(report);
  report.history = history_findings(node_);
  const auto lacks_leader = [](const health::ServiceReport& one) {
    return one.is_hosted && one.needs_leader && one.leader.is_none();
  };
  if (const auto stuck = std::ranges::find_if(report.services, lacks_leader); stuck != report.services.end()) {
    report.advice_to_continue = advice_to_continue(node_, stuck->first_group);
  }
  report.not_ready = readiness_of(readiness_facts(report)).reason;
  trends_.complete(context_.clock.now(), report);
  load_.complete(report);
  return report;
}

ReadinessFacts HealthMonitor::readiness_facts(const health::NodeReport& report) const {
  const health::ServiceReport& first = report.services.front();
  ReadinessFacts facts{.has_started = node_.is_ready(),
                       .is_stopping = node_.is_stopping(),
                       .is_in_repair = first.is_in_repair,
                       .has_leader = !first.leader.is_none(),
                       .is_joining = node_.member_sync().is_joining(),
                       .poll_lag = [this] { return node_.serving().unready_reason(); }};
  if (!report.history.empty() && report.history.front().member == report.self) {
    facts.history_problem = report.history.front().headline + "; " + report.history.front().advice;
  }
  if (const service::ServingState* const state = node_.serving().find(first.first_group)) {
    facts.catch_up_reason = state->reason();
  }
  if (const group::NodeCondition& own = node_.host().conditions().own(); own.drops_data && own.is_exhausted()) {
    facts.shortage = group::shortage_text(own.shortage().resource);
  }
  return facts;
}

health::BackupStatus* HealthMonitor::find_backup(const std::string& service) {
  return std::ranges::count(node_.services(), service, &Service::name) == 0 ? nullptr : &backups_[service];
}

void HealthMonitor::add_backup(health::ServiceReport& report) const {
  const auto found = backups_.find(report.name);
  if (found == backups_.end()) {
    return;
  }
  const health::BackupStatus& backup = found->second;
  const std::int64_t now_ms = context_.clock.majority_time().earliest.unix_ms;
  std::ranges::move(backup.failure_findings(now_ms), std::back_inserter(report.alarms));
  if (backup.restorable_ms() == 0) {
    return;
  }
  report.backup_age = std::chrono::milliseconds(backup.age_ms(now_ms));
  if (backup.is_overdue(now_ms)) {
    report.alarms.push_back(
        {.kind = std::string(health::kBackupFinding),
         .headline = "the last restorable point of " + report.name + " is " + span_text(*report.backup_age) + " old",
         .impact = "later writes are in no backup",
         .advice = "check that `quorate backup` runs, and read its output; see docs/operating/backups.md#monitoring",
         .resolved_message = "the backup of " + report.name + " is up to date again",
         .is_server_advice = true});
  }
}

health::ServiceReport HealthMonitor::describe(const Service& service, const std::vector<GroupId>& groups) const {
  health::ServiceReport report = service.health();
  report.name = service.name();
  if (report.not_ready.empty() && !ready_.contains(&service)) {
    report.not_ready = "it is starting";
  }
  add_backup(report);
  report.first_group = groups.front();
  report.elections = node_.elections_of(service).recent(context_.clock.now());
  GroupId shown = groups.front();
  consensus::CoreStatus status = node_.host().status(shown);
  for (const GroupId group : groups) {
    if (report.not_ready.empty()) {
      report.not_ready = node_.serving().unready_reason(group);
    }
    consensus::CoreStatus its = node_.host().status(group);
    report.is_in_repair = report.is_in_repair || its.loss.kind != consensus::Loss::Kind::none;
    if (its.leader.is_none() && !status.leader.is_none()) {
      shown = group;
      status = std::move(its);
    }
  }
  report.leader = status.leader;
  report.term = status.term;
  report.commit = status.commit;
  report.awaits_first_commit = !report.leader.is_none() && std::ranges::any_of(groups, [this](GroupId group) {
    return awaits_first_commit(node_.host().replica(group));
  });
  if (report.needs_leader && !report.has_working_leader() && groups.size() == 1) {
    report.log = cluster::survey_log(node_.host().replica(shown));
  }
  report.membership = std::move(status.membership);
  if (report.needs_leader) {
    for (const consensus::MemberProgress& member : node_.host().replica(shown).progress()) {
      report.progress.push_back({.node = member.node, .match = member.match});
    }
  }
  return report;
}

void HealthMonitor::add_peers(health::NodeReport& report) const {
  const service::PublishedMembers published = node_.member_sync().published();
  const std::vector<consensus::MemberUrls> urls = node_.host().member_urls();
  for (const peer::LinkStatus& link : node_.host().links()) {
    const auto is_member = [&link](const auto& service) { return service.membership.contains(link.node); };
    // Skip links to former members, which stay open for a short time. The exception is a joining node: it knows no
    // members yet, so it reports all of its links.
    if (std::ranges::none_of(report.services, is_member) && !report.services.front().membership.voters.empty()) {
      continue;
    }
    const auto place = std::ranges::find(urls, link.node, &consensus::MemberUrls::node);
    report.peers.push_back({.node = link.node,
                            .name = node_.name_of(link.node),
                            .urls = place == urls.end() ? "" : place->urls,
                            .has_started = published.empty() || published.contains(link.node) || link.losses > 0,
                            .is_linked = link.up,
                            .link_error = link.last_error,
                            .clock_offset = link.clock_offset,
                            .timeout = link.timeout,
                            .incarnation = link.instance.incarnation,
                            .relay = link.relay});
  }
}

std::vector<std::string> HealthMonitor::warnings() const {
  std::vector<std::string> lines;
  const std::string first = node_.services().front()->name();
  for (const health::Finding& finding : conditions_.present()) {
    const bool is_absence = finding.kind == "member_silent" || finding.kind == "never_started";
    if (!is_absence && !(finding.service == first && finding.member.is_none())) {
      lines.push_back(finding.headline);
    }
  }
  return lines;
}

}  // namespace quorate::node
