#include "cluster/cluster_json.h"

#include <algorithm>

#include "base/text.h"
#include "cluster/finding.h"
#include "cluster/product_findings.h"
#include "codec/json.h"
#include "doctor/cluster_diagnosis.h"
#include "doctor/version_hold.h"
#include "node/health/service_findings.h"

namespace quorate {
namespace {

std::string id_text(std::uint64_t id) { return json::text(id == 0 ? "" : hex(id)); }

std::string member_as_json(const MembershipView& view, const v1::MemberDescription& member,
                           const NodeResponse* response, const std::string& state) {
  json::Object out;
  out.add("id", id_text(member.id()))
      .text("name", view.label(member.id()))
      .text("state", state)
      .flag("votes", view.votes(member.id()))
      .add("client_urls", json::texts(member.client_urls()))
      .add("peer_urls", json::texts(member.peer_urls()));
  if (const std::string role = tree_role_of(view, member.id()); !role.empty()) {
    out.text("zookeeper", role);
  }
  if (view.told_by_leader) {
    out.number("match", member.match());
  }
  if (response == nullptr) {
    return out.add("answers", "false").done();
  }
  const v1::NodeDescription& node = response->view->node;
  const std::optional<health::NodeReport>& report = response->view->health;
  if (const std::optional<Duration> timeout = report ? report->election_timeout() : std::nullopt) {
    out.number("election_timeout_ms", *timeout / std::chrono::milliseconds(1));
  }
  return out.add("answers", "true")
      .text("endpoint", response->endpoint)
      .text("version", node.version())
      .text("not_ready", node.not_ready())
      .number("term", node.term())
      .number("commit", response->view->commit)
      .number("applied", node.applied())
      .number("revision", node.revision())
      .number("keys", node.keys())
      .number("watchers", node.watchers())
      .number("database_bytes", node.database_bytes())
      .number("quota_bytes", node.quota_bytes())
      .number("disk_free_bytes", node.disk_free_bytes())
      .number("disk_bytes", node.disk_bytes())
      .add("warnings", json::texts(node.warnings()))
      .done();
}

std::string event_as_json(const v1::Event& event) {
  return json::Object()
      .number("at", event.time_ms())
      .text("kind", event.kind())
      .text("text", event.text())
      .number("times", event.times())
      .add("leader", id_text(event.leader()))
      .number("term", event.term())
      .done();
}

std::string sample_as_json(const v1::Sample& sample) {
  json::Object trips;
  for (const v1::RoundTrip& trip : sample.round_trips()) {
    trips.number(hex(trip.member()), trip.time());
  }
  return json::Object()
      .number("at", sample.time_ms())
      .number("mean_sync", sample.mean_sync())
      .number("longest_sync", sample.longest_sync())
      .number("committed", sample.committed())
      .add("round_trips", trips.done())
      .done();
}

std::string message_as_json(const v1::SentMessage& message) {
  return json::list({std::to_string(message.number()), id_text(message.to()), std::to_string(message.time_ms()),
                     json::text(message.text())});
}

}  // namespace

std::string cluster_as_json(const std::vector<NodeResponse>& responses) {
  const MembershipView& view = *best_view(responses);
  std::vector<std::string> members;
  const doctor::ClusterObservations observed{.responses = responses};
  const doctor::ClusterDiagnosis diagnosis = doctor::diagnose_cluster(observed, kProductFindings);
  for (const v1::MemberDescription& member : view.members) {
    const NodeResponse* response = response_of(responses, member.id());
    members.push_back(member_as_json(view, member, response, state_of_member(observed, diagnosis, view, member)));
  }
  // Prefer the leader's own report of when and why it became leader.
  const NodeResponse* leader = response_of(responses, view.leader);
  const v1::NodeDescription& reported = leader == nullptr ? view.node : leader->view->node;
  const auto requested =
      std::ranges::find_if(responses, [](const NodeResponse& response) { return response.view.has_value(); });
  return json::Object()
      .add("asked", id_text(requested->view->node.id()))
      .add("leader", id_text(view.leader))
      .number("leader_since", reported.leader_since_ms())
      .text("leader_cause", reported.leader_cause())
      .number("term", view.node.term())
      .number("commit", view.commit)
      .text("version_summary", doctor::describe_cluster_version(diagnosis.summary, view.node.cluster_version()))
      .add("services", services_as_json(diagnosis.summary))
      .add("problems", problems_as_json(diagnosis.problems))
      .add("members", json::list(members))
      .done();
}

std::string services_as_json(const health::ClusterSummary& summary) {
  std::vector<std::string> services;
  for (const health::ServiceSummary& service : summary.services()) {
    const health::ServiceReport& report = *service.report;
    const std::optional<Duration> backup_age = summary.backup_age(service);
    services.push_back(
        json::Object()
            .text("name", report.name)
            .flag("serves", health::availability_of(service) == health::kAvailable)
            .text("state", health::availability_of(service))
            .text("leader", report.leader.is_none() ? "" : summary.name_of(report.leader))
            .number("voters", report.membership.voters.size())
            .number("working", service.working.size())
            .number("alarms", report.alarms.size())
            .flag("survives_failure", service.tolerated_failures > 0)
            .add("backup_age_ms", backup_age ? std::to_string(*backup_age / std::chrono::milliseconds(1)) : "null")
            .done());
  }
  return json::list(services);
}

std::string history_as_json(const std::vector<NodeResponse>& responses) {
  std::vector<std::string> members;
  for (const NodeResponse& response : responses) {
    if (response.view) {
      const v1::NodeDescription& node = response.view->node;
      members.push_back(json::Object()
                            .add("id", id_text(node.id()))
                            .text("name", response.view->label(node.id()))
                            .number("now", node.sent().now_ms())
                            .number("leases", node.leases())
                            .add("events", json::list(node.events(), event_as_json))
                            .add("samples", json::list(node.samples(), sample_as_json))
                            .done());
    }
  }
  return json::Object().add("members", json::list(members)).done();
}

std::string messages_as_json(const std::vector<NodeResponse>& responses) {
  std::vector<std::string> members;
  for (const NodeResponse& response : responses) {
    if (response.view) {
      const v1::SentMessages& sent = response.view->node.sent();
      members.push_back(json::Object()
                            .add("id", id_text(response.view->node.id()))
                            .add("sent", json::Object()
                                             .number("count", sent.count())
                                             .number("now", sent.now_ms())
                                             .add("messages", json::list(sent.messages(), message_as_json))
                                             .done())
                            .done());
    }
  }
  return json::Object().add("members", json::list(members)).done();
}

}  // namespace quorate
