#include "cluster/status.h"

#include <algorithm>
#include <cstdio>
#include <set>

#include "base/quoting.h"
#include "base/release.h"
#include "base/size_text.h"
#include "base/text.h"
#include "cluster/cluster_json.h"
#include "cluster/finding.h"
#include "codec/json.h"
#include "doctor/version_hold.h"
#include "node/health/service_findings.h"
#include "server/config/flag_values.h"
#include "terminal/table.h"

namespace quorate {
namespace {

struct MemberStatus {
  const v1::MemberDescription* member = nullptr;
  const NodeResponse* response = nullptr;  ///< null if the member did not respond
  std::string state;
};

std::vector<MemberStatus> status_of_members(const doctor::ClusterObservations& observed,
                                            const doctor::ClusterDiagnosis& diagnosis) {
  const MembershipView& view = *best_view(observed.responses);
  std::vector<MemberStatus> members;
  for (const v1::MemberDescription& member : view.members) {
    members.push_back(
        {&member, response_of(observed.responses, member.id()), state_of_member(observed, diagnosis, view, member)});
  }
  return members;
}

/// The name of the service's leader, or "-" if it has none.
std::string leader_of(const health::ClusterSummary& summary, const health::ServiceSummary& service) {
  return service.report->leader.is_none() ? "-" : summary.name_of(service.report->leader);
}

std::string describe_services(const health::ClusterSummary& summary, const ServiceProtocols& protocols) {
  std::vector<std::vector<std::string>> rows = {{"SERVICE", "PROTOCOL", "STATE", "LEADER", "VOTERS"}};
  for (const health::ServiceSummary& service : summary.services()) {
    const bool is_hosted = service.report->is_hosted;
    const auto protocol = protocols.find(service.report->name);
    rows.push_back({service.report->name, protocol == protocols.end() ? "-" : protocol->second,
                    std::string(health::availability_of(service)), leader_of(summary, service),
                    is_hosted ? service.count_text() : "-"});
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
std::vector<MemberStatus> listed_members(const doctor::ClusterObservations& observed,
                                         const doctor::ClusterDiagnosis& diagnosis) {
  std::vector<MemberStatus> listed = status_of_members(observed, diagnosis);
  if (listed.size() > kMaxListedMembers) {
    const MembershipView& view = *best_view(observed.responses);
    std::set<NodeId> in_lost_zone;
    for (const auto& [name, zone] : observed.ranges.zones) {
      if (zone.count_up(diagnosis.summary) == 0) {
        in_lost_zone.insert(zone.members.begin(), zone.members.end());
      }
    }
    std::erase_if(listed, [&](const MemberStatus& one) {
      const std::uint64_t id = one.member->id();
      return !view.votes(id) && (one.state == "learner" || in_lost_zone.contains(NodeId(id)));
    });
  }
  return listed;
}

/// Warnings get only a line each, so that they do not hide the verdict.
std::string describe_verdict(const doctor::ClusterDiagnosis& diagnosis) {
  std::string text;
  std::vector<Problem> faults;
  for (const Problem& problem : diagnosis.problems) {
    if (problem.is_warning) {
      text += (problem.cause.kind == health::kStandbyFinding ? "" : "warning: ") +
              terminal_text(problem.cause.headline) + "\n";
    } else {
      faults.push_back(problem);
    }
  }
  text += terminal_text(diagnosis.tolerance_text()) + "\n";
  return text + (faults.empty() ? "cluster is healthy: " + diagnosis.summary.scope() + "\n"
                                : "cluster is unhealthy:\n" + describe_problems(faults));
}

std::string member_status_as_json(const MembershipView& view, const MemberStatus& row) {
  const v1::MemberDescription& member = *row.member;
  json::Object out;
  out.text("id", hex(member.id()))
      .text("name", member.name())
      .text("state", row.state)
      .add("client_urls", json::texts(member.client_urls()));
  if (view.told_by_leader && !member.unreachable()) {
    out.number("entries_behind", view.commit - std::min(member.match(), view.commit));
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
  return out.done();
}

}  // namespace

std::string describe_backups(const health::ClusterSummary& summary) {
  std::vector<std::string> ages;
  for (const health::ServiceSummary& service : summary.services()) {
    if (const std::optional<Duration> age = summary.backup_age(service)) {
      ages.push_back(service.report->name + " " + server::duration_text(std::chrono::ceil<std::chrono::seconds>(*age)) +
                     (summary.is_backup_overdue(service) ? " ago (overdue)" : " ago"));
    }
  }
  return ages.empty() ? "" : "last restorable point: " + join(ages, ", ") + "\n";
}

std::string describe_status(const doctor::ClusterObservations& observed, const doctor::ClusterDiagnosis& diagnosis,
                            const ServiceProtocols& protocols) {
  const MembershipView& view = *best_view(observed.responses);
  const health::ClusterSummary& summary = diagnosis.summary;
  std::vector<std::vector<std::string>> rows = {
      {"NAME", "STATE", "REVISION", "LOG", "DATABASE", "DISK FREE", "VERSION", "ENDPOINT"}};
  const std::vector<MemberStatus> listed = listed_members(observed, diagnosis);
  for (const MemberStatus& member : listed) {
    const std::string label = view.label(member.member->id());
    if (member.response == nullptr) {
      const auto& urls = member.member->client_urls();
      rows.push_back({label, member.state, "-", "-", "-", "-", "-", urls.empty() ? "-" : urls.Get(0)});
      continue;
    }
    const v1::NodeDescription& node = member.response->view->node;
    rows.push_back(
        {label, member.state, std::to_string(node.revision()), log_of(view, member),
         size_text(node.database_bytes()) + (node.quota_bytes() == 0 ? "" : " of " + size_text(node.quota_bytes())),
         node.disk_bytes() == 0 ? "-" : size_text(node.disk_free_bytes()) + " of " + size_text(node.disk_bytes()),
         node.version(), member.response->endpoint});
  }
  std::string text = table_of(std::move(rows));
  if (const std::size_t others = view.members.size() - listed.size(); others != 0) {
    text += "learners not shown: " + std::to_string(others) + "; see `quorate member list`, or use --json\n";
  }
  text += "\n" + describe_zones(observed.ranges.zones, summary) + describe_services(summary, protocols) + "\n";
  text += doctor::describe_cluster_version(summary, view.node.cluster_version()) + "\n";
  text += describe_memory(summary) + describe_lost_quorums(summary) + describe_backups(summary);
  text += describe_verdict(diagnosis);
  for (const std::string& gap : summary.gaps()) {
    text += "not checked: " + gap + "\n";
  }
  return text;
}

std::string status_as_json(const doctor::ClusterObservations& observed, const doctor::ClusterDiagnosis& diagnosis,
                           const ServiceProtocols& protocols) {
  const MembershipView& view = *best_view(observed.responses);
  const health::ClusterSummary& summary = diagnosis.summary;
  const doctor::VersionHold hold = doctor::find_version_hold(summary, view.node.cluster_version());
  json::Object protocol_of;
  for (const auto& [service, protocol] : protocols) {
    protocol_of.text(service, protocol);
  }
  std::string standby;
  std::vector<std::string> problems;
  for (const auto& [cause, consequences, is_warning] : diagnosis.problems) {
    if (cause.kind == health::kStandbyFinding) {
      standby = cause.headline;
    } else if (!is_warning) {
      problems.push_back(cause.headline);
      std::ranges::transform(consequences, std::back_inserter(problems), &Finding::headline);
    }
  }
  json::Object out;
  out.flag("well", diagnosis.is_healthy())
      .number("cluster_version", view.node.cluster_version())
      .text("max_cluster_version", release_of(hold.limit))
      .add("cluster_version_held_by",
           json::list(hold.members, [&summary](NodeId member) { return json::text(summary.name_of(member)); }))
      .text("leader", view.leader == 0 ? "" : view.label(view.leader))
      .add("members", json::list(status_of_members(observed, diagnosis),
                                 [&view](const MemberStatus& row) { return member_status_as_json(view, row); }))
      .add("zones", zones_as_json(observed.ranges.zones, summary))
      .add("services", services_as_json(summary))
      .add("protocols", protocol_of.done())
      .text("standby", standby)
      .add("problems", json::texts(problems))
      .add("not_looked_at", json::texts(summary.gaps()));
  add_diagnosis(diagnosis, out);
  return out.done();
}

std::string failed_status_as_json(const Error& error) {
  json::Object out;
  out.flag("well", false).number("cluster_version", 0).text("max_cluster_version", release_of(0));
  out.text("leader", "").text("standby", "").add("protocols", "{}").add("problems", json::texts({error.text}));
  for (const char* const list :
       {"cluster_version_held_by", "members", "zones", "services", "not_looked_at", "findings"}) {
    out.add(list, "[]");
  }
  return out.done();
}

}  // namespace quorate
