#include "cluster/status.h"

#include <algorithm>
#include <cstdio>
#include <set>

#include "base/release.h"
#include "base/text.h"
#include "cluster/cluster_json.h"
#include "codec/json.h"
#include "node/health/version_hold.h"
#include "ranges/admin/blocker_text.h"
#include "server/config/flag_values.h"

namespace quorate {
namespace {

std::string state_of_member(const MembershipView& view, const health::ClusterSummary& summary,
                            const v1::MemberDescription& member, const NodeResponse* response) {
  if (summary.is_quarantined(NodeId(member.id()))) {
    return "quarantined";
  }
  if (summary.refusal_of(NodeId(member.id())) != nullptr) {
    return "refused";
  }
  if (!summary.is_up(NodeId(member.id()))) {
    return member.name().empty() ? "never started" : "down";
  }
  if (response == nullptr && can_be_queried(member)) {
    return "no answer";
  }
  if (response != nullptr && !response->view->node.not_ready().empty()) {
    return "not ready";
  }
  const std::string role = role_of(view, member);
  return role == "voter" && view.needs_leader() ? "follower" : role;
}

/// The name of the service's leader, or "-" if it has none.
std::string leader_of(const health::ClusterSummary& summary, const health::ServiceSummary& service) {
  return service.report->leader.is_none() ? "-" : summary.name_of(service.report->leader);
}

std::string availability_of(const health::ServiceSummary& service) {
  if (!service.report->is_hosted) {
    return "not running";
  }
  return service.is_available() ? "available" : "down";
}

std::string describe_services(const health::ClusterSummary& summary, const ServiceProtocols& protocols) {
  std::vector<std::vector<std::string>> rows = {{"SERVICE", "PROTOCOL", "STATE", "LEADER", "VOTERS"}};
  for (const health::ServiceSummary& service : summary.services()) {
    const bool is_hosted = service.report->is_hosted;
    const auto protocol = protocols.find(service.report->name);
    rows.push_back({service.report->name, protocol == protocols.end() ? "-" : protocol->second,
                    availability_of(service), leader_of(summary, service), is_hosted ? service.count_text() : "-"});
  }
  return table_of(std::move(rows));
}

std::string describe_lost_quorums(const health::ClusterSummary& summary) {
  std::string text;
  for (const health::ServiceSummary& service : summary.services()) {
    const std::vector<const health::NodeReport*> survivors = summary.survivors_of(service);
    if (!service.has_quorum && !service.is_available() && !survivors.empty()) {
      text += service.report->name + " has lost its quorum; of the members that responded, " + survivors.front()->name +
              " has the newest data\n";
    }
  }
  return text;
}

std::string log_of(const MembershipView& view, const MemberStatus& status) {
  const v1::MemberDescription& member = *status.member;
  return member.unreachable() || member.name().empty() ? "-" : state_of(view, member);
}

/// Empty if no member has a memory limit. Of a large cluster, names only the member with the least room.
std::string describe_memory(const health::ClusterSummary& summary) {
  std::vector<std::string> members;
  std::vector<std::uint64_t> rooms;
  for (const health::NodeReport& node : summary.reports()) {
    if (const health::ResourceUsage* const memory = node.find_resource(health::Resource::memory)) {
      members.push_back(node.name + " " + size_text(memory->used) + " of " + size_text(memory->limit));
      rooms.push_back(memory->limit - std::min(memory->limit, memory->used));
    }
  }
  if (members.size() > kMaxListedMembers) {
    const auto fullest = static_cast<std::size_t>(std::ranges::min_element(rooms) - rooms.begin());
    members = {members[fullest] + "; the others have at least as much room"};
  }
  return members.empty() ? "" : "memory for keys and znodes: " + join(members, ", ") + "\n";
}

/// The members that get a row. A large cluster has none for healthy learners, and for the members of a zone that is
/// down.
std::vector<MemberStatus> listed_members(const ClusterStatus& status) {
  std::vector<MemberStatus> listed = status.members;
  if (listed.size() > kMaxListedMembers) {
    std::set<NodeId> in_lost_zone;
    for (const auto& [name, zone] : status.zones) {
      if (zone.count_up(*status.summary) == 0) {
        in_lost_zone.insert(zone.members.begin(), zone.members.end());
      }
    }
    std::erase_if(listed, [&](const MemberStatus& one) {
      const std::uint64_t id = one.member->id();
      return !status.view->votes(id) && (one.state == "learner" || in_lost_zone.contains(NodeId(id)));
    });
  }
  return listed;
}

}  // namespace

std::string size_text(std::uint64_t bytes) {
  static constexpr const char* kUnits[] = {"B", "KiB", "MiB", "GiB", "TiB"};
  auto size = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; size >= 1024 && unit + 1 < std::size(kUnits); ++unit) {
    size /= 1024;
  }
  char text[32];
  std::snprintf(text, sizeof text, unit == 0 ? "%.0f %s" : "%.1f %s", size, kUnits[unit]);
  return text;
}

ClusterStatus summarize_cluster(const std::vector<NodeResponse>& responses, Zones zones) {
  ClusterStatus status;
  status.zones = std::move(zones);
  status.view = best_view(responses);
  if (status.view == nullptr) {
    for (const NodeResponse& response : responses) {
      status.problems.push_back(response.view.error().text);
    }
    if (responses.empty()) {
      status.problems.emplace_back("no endpoint was given; specify one with --endpoints host:port");
    }
    return status;
  }
  const MembershipView& view = *status.view;
  ClusterHealth health = evaluate_health(responses);
  merge_by_zone(status.zones, health.summary, health.findings);
  for (const v1::MemberDescription& member : view.members) {
    const NodeResponse* response = response_of(responses, member.id());
    status.members.push_back({&member, response, state_of_member(view, health.summary, member, response)});
  }
  for (Finding& problem : health.findings) {
    const bool is_about_backups =
        problem.kind == health::kBackupFinding || problem.kind == health::kBackupFailureFinding;
    const bool is_about_placement = problem.kind.starts_with(ranges::kBlockedFinding);
    // Past restarts, old backups and blocked moves do not affect clients, and must not fail the command: scripts wait
    // for it to succeed.
    if (problem.kind == health::kStandbyFinding) {
      status.standby = std::move(problem.headline);
    } else if (problem.kind != "member_restarts" && !is_about_backups && !is_about_placement) {
      status.problems.push_back(std::move(problem.headline));
    }
  }
  status.summary.emplace(std::move(health.summary));
  return status;
}

std::string describe_backups(const health::ClusterSummary& summary) {
  std::vector<std::string> ages;
  std::string failures;
  for (const health::ServiceSummary& service : summary.services()) {
    for (const Finding& alarm : service.report->alarms) {
      if (alarm.kind == health::kBackupFailureFinding) {
        failures += "warning: " + alarm.headline + "\n";
      }
    }
    if (const std::optional<Duration> age = summary.backup_age(service)) {
      const bool is_overdue = std::ranges::count(service.report->alarms, health::kBackupFinding, &Finding::kind) != 0;
      ages.push_back(service.report->name + " " + server::duration_text(std::chrono::ceil<std::chrono::seconds>(*age)) +
                     (is_overdue ? " ago (overdue)" : " ago"));
    }
  }
  return (ages.empty() ? "" : "last restorable point: " + join(ages, ", ") + "\n") + failures;
}

std::string describe_status(const ClusterStatus& status) {
  std::vector<std::vector<std::string>> rows = {
      {"NAME", "STATE", "REVISION", "LOG", "DATABASE", "DISK FREE", "VERSION", "ENDPOINT"}};
  const std::vector<MemberStatus> listed = listed_members(status);
  for (const MemberStatus& member : listed) {
    const std::string label = status.view->label(member.member->id());
    if (member.response == nullptr) {
      const auto& urls = member.member->client_urls();
      rows.push_back({label, member.state, "-", "-", "-", "-", "-", urls.empty() ? "-" : urls.Get(0)});
      continue;
    }
    const v1::NodeDescription& node = member.response->view->node;
    rows.push_back(
        {label, member.state, std::to_string(node.revision()), log_of(*status.view, member),
         size_text(node.database_bytes()) + (node.quota_bytes() == 0 ? "" : " of " + size_text(node.quota_bytes())),
         node.disk_bytes() == 0 ? "-" : size_text(node.disk_free_bytes()) + " of " + size_text(node.disk_bytes()),
         node.version(), member.response->endpoint});
  }
  std::string text = table_of(std::move(rows));
  if (const std::size_t others = status.members.size() - listed.size(); others != 0) {
    text += "learners not shown: " + std::to_string(others) + "; see `quorate member list`, or use --json\n";
  }
  text += "\n" + describe_zones(status.zones, *status.summary) + describe_services(*status.summary, status.protocols) +
          "\n";
  text += health::describe_cluster_version(*status.summary, status.view->node.cluster_version()) + "\n";
  text += describe_memory(*status.summary);
  text += describe_lost_quorums(*status.summary);
  text += describe_backups(*status.summary);
  text += status.standby.empty() ? "" : status.standby + "\n";
  text += status.problems.empty() ? "cluster is healthy: " + status.summary->scope() + "\n" : "cluster is unhealthy:\n";
  for (const std::string& problem : status.problems) {
    text += "  " + problem + "\n";
  }
  for (const std::string& gap : status.summary->gaps()) {
    text += "not checked: " + gap + "\n";
  }
  return text;
}

std::string status_as_json(const ClusterStatus& status) {
  std::vector<std::string> members;
  for (const MemberStatus& row : status.members) {
    const v1::MemberDescription& member = *row.member;
    json::Object out;
    out.text("id", hex(member.id()))
        .text("name", member.name())
        .text("state", row.state)
        .add("client_urls", json::texts(member.client_urls()));
    if (status.view->told_by_leader && !member.unreachable()) {
      out.number("entries_behind", status.view->commit - std::min(member.match(), status.view->commit));
    }
    if (row.response != nullptr) {
      const v1::NodeDescription& node = row.response->view->node;
      out.text("endpoint", row.response->endpoint)
          .text("version", node.version())
          .number("revision", node.revision())
          .number("database_bytes", node.database_bytes())
          .number("quota_bytes", node.quota_bytes())
          .number("disk_free_bytes", node.disk_free_bytes())
          .number("disk_bytes", node.disk_bytes());
    }
    members.push_back(out.done());
  }
  health::VersionHold hold;
  if (status.view != nullptr) {
    hold = health::find_version_hold(*status.summary, status.view->node.cluster_version());
  }
  std::vector<std::string> holders;
  for (const NodeId member : hold.members) {
    holders.push_back(status.summary->name_of(member));
  }
  json::Object protocols;
  for (const auto& [service, protocol] : status.protocols) {
    protocols.text(service, protocol);
  }
  const bool has_leader = status.view != nullptr && status.view->leader != 0;
  return json::Object()
      .flag("well", status.problems.empty())
      .number("cluster_version", status.view == nullptr ? 0 : status.view->node.cluster_version())
      .text("max_cluster_version", release_of(hold.limit))
      .add("cluster_version_held_by", json::texts(holders))
      .text("leader", has_leader ? status.view->label(status.view->leader) : "")
      .add("members", json::list(members))
      .add("zones", status.summary ? zones_as_json(status.zones, *status.summary) : "[]")
      .add("services", status.summary ? services_as_json(*status.summary) : "[]")
      .add("protocols", protocols.done())
      .text("standby", status.standby)
      .add("problems", json::texts(status.problems))
      .add("not_looked_at", json::texts(status.summary ? status.summary->gaps() : std::vector<std::string>()))
      .done();
}

}  // namespace quorate
