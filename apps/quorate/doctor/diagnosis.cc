#include "doctor/diagnosis.h"

#include <algorithm>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "base/text.h"
#include "cluster/health_evaluation.h"
#include "cluster/http_client.h"
#include "cluster/status.h"
#include "doctor/cluster_findings.h"
#include "etcd/service/standby_calls.h"
#include "node/health/version_hold.h"

namespace quorate {
namespace {

constexpr int kPeerTimeoutMs = 1000;

MemberProbe probe_member(const std::string& endpoint, const v1::MemberDescription& member, bool is_leader,
                         const client::Security& security, int timeout_ms) {
  MemberProbe probe;
  if (const Result<client::Endpoint> clients = client::Endpoint::parse(endpoint, security)) {
    if (const std::optional<HttpResult> response = http_get(*clients, metrics_target(is_leader), timeout_ms);
        response && response->status == 200) {
      probe.metrics = response->body;
    }
    if (clients->security != nullptr) {
      if (const Result<client::Socket> socket = client::connect_to(*clients, timeout_ms)) {
        probe.certificate_validity = socket->certificate_validity();
      }
    }
  }
  for (const std::string& url : member.peer_urls()) {
    Result<client::Endpoint> peers = client::Endpoint::parse(url);
    if (!peers) {
      continue;
    }
    peers->security = nullptr;  // the probe only checks that a process listens
    if (const Result<client::Socket> socket = client::connect_to(*peers, kPeerTimeoutMs); !socket) {
      probe.peer_url_error = socket.error().without_advice();
    }
  }
  return probe;
}

/// True if the findings could be caused by a recent start: members need a moment to connect to each other and to
/// discover the leaders.
bool may_be_starting(const std::vector<NodeResponse>& responses) {
  return best_view(responses) != nullptr &&
         std::ranges::any_of(evaluate_health(responses).findings, [](const Finding& one) {
           return one.kind == "link_missing" || one.kind == "no_leader" || one.kind == "member_without_leader";
         });
}

/// Reports the members of the etcd that this cluster has replaced, if they accept connections.
void examine_replaced_etcd(const ClusterClient& cluster, const std::vector<NodeResponse>& responses,
                           std::vector<Finding>& findings) {
  const MembershipView& view = *best_view(responses);
  const auto source =
      std::ranges::find_if(responses, [&](const NodeResponse& one) { return one.view && &*one.view == &view; });
  const Result<std::string> message = ClusterClient(source->endpoint, cluster.security(), cluster.timeout_ms())
                                          .inspect(service::encode_operator_request(etcd::kReplacedEtcdCall, ""));
  const std::string urls = service::decode_operator_response(message.value_or("")).value_or("");
  for (const std::string& url : copies_of(split_items(urls))) {
    const auto has_url = [&url](const v1::MemberDescription& member) {
      return std::ranges::count(member.peer_urls(), endpoint_of_url(url), endpoint_of_url) != 0;
    };
    const Result<client::Endpoint> peer = client::Endpoint::parse(endpoint_of_url(url));
    if (peer && std::ranges::none_of(view.members, has_url) && client::connect_to(*peer, kPeerTimeoutMs)) {
      findings.push_back({.urgency = Urgency::now,
                          .kind = "etcd_running",
                          .headline = "the etcd that this cluster has replaced answers at " + url,
                          .impact = "its clients may get old data, and it may take a port when a member restarts",
                          .advice = "stop it, and disable its service or remove its manifest"});
    }
  }
  health::sort_by_urgency(findings);
}

}  // namespace

Diagnosis examine_running(ClusterClient& cluster, std::chrono::seconds link_timeout) {
  std::vector<NodeResponse> responses = cluster.query_all();
  for (auto waited = std::chrono::seconds(0); waited < link_timeout && may_be_starting(responses); ++waited) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    responses = cluster.query_all();
  }
  if (best_view(responses) != nullptr) {
    return examine_responses(cluster, std::move(responses));
  }
  if (const Error* refusal = find_refusal(responses)) {
    return {.failed_requests = {refusal->text}};
  }
  std::string reason = "no member is reachable";
  for (const NodeResponse& response : responses) {
    reason += (&response == responses.data() ? ": " : "; ") + response.view.error().without_advice();
  }
  return {.failed_requests = {reason + ". --endpoints needs a member's client URL, not its peer port or ZooKeeper "
                                       "port. If all members are stopped, check their data: --data-dir DIRECTORY"}};
}

Diagnosis examine_responses(const ClusterClient& cluster, std::vector<NodeResponse> responses) {
  const int timeout_ms = cluster.timeout_ms();
  ClusterObservations observed{.responses = std::move(responses)};
  Diagnosis diagnosis;
  const MembershipView* view = best_view(observed.responses);
  diagnosis.summary = view->node.tree().empty() ? "" : describe_members(*view) + "\n";
  std::vector<std::pair<std::uint64_t, std::future<MemberProbe>>> probes;
  for (const v1::MemberDescription& member : view->members) {
    if (const NodeResponse* response = response_of(observed.responses, member.id())) {
      probes.emplace_back(member.id(), std::async(std::launch::async, probe_member, response->endpoint, member,
                                                  member.id() == view->leader, cluster.security(), timeout_ms));
    }
  }
  for (auto& [member, probe] : probes) {
    observed.probes.emplace(member, probe.get());
  }
  diagnosis.findings = examine_cluster(observed);
  examine_replaced_etcd(cluster, observed.responses, diagnosis.findings);
  const ClusterHealth health = evaluate_health(observed.responses);
  const Zones zones = fetch_zones(cluster, observed.responses);
  merge_by_zone(zones, health.summary, diagnosis.findings);
  diagnosis.summary += describe_zones(zones, health.summary);
  if (const Version version = view->node.cluster_version();
      health::find_version_hold(health.summary, version).limit != 0) {
    diagnosis.summary += health::describe_cluster_version(health.summary, version) + "\n";
  }
  diagnosis.summary += describe_backups(health.summary);
  diagnosis.checked = health.summary.scope();
  diagnosis.not_checked = health.summary.gaps();
  for (const health::NodeReport& report : health.summary.reports()) {
    if (const std::optional<Duration> timeout = report.election_timeout()) {
      diagnosis.election_timeouts_ms[report.name] = *timeout / std::chrono::milliseconds(1);
    }
  }
  return diagnosis;
}

}  // namespace quorate
