#include "cluster/probes.h"

#include <algorithm>
#include <array>
#include <future>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "cluster/wrong_port.h"
#include "cluster/zones.h"
#include "etcd/service/standby_calls.h"
#include "net/client/http/http_client.h"
#include "node/health/file_findings.h"

namespace quorate {
namespace {

constexpr int kPeerTimeoutMs = 1000;

/// Selects only what the rules read, because the whole text has 2 KB for each peer of the member.
std::string metrics_target(bool is_leader) {
  return std::string(
             "/metrics?nonzero=process_open_fds,process_max_fds,quorate_election_timeout_seconds,"
             "quorate_heartbeat_interval_seconds,quorate_log_damaged_places,quorate_groups_in_repair,"
             "etcd_network_peer_received_failures_total") +
         (is_leader ? ",etcd_network_peer_round_trip_time_seconds" : "");
}

bool reports_certificate(const NodeResponse* response, std::string_view port) {
  return response != nullptr && response->view && response->view->health &&
         std::ranges::contains(response->view->health->certificates, port, &health::CertificateReport::port);
}

/// Waits for a response before it closes the connection, or the member would log an unfinished handshake.
std::optional<std::chrono::seconds> fetch_certificate_validity(const client::Endpoint& port, int timeout_ms) {
  const Result<client::Socket> socket = client::connect_to(port, timeout_ms);
  if (!socket) {
    return std::nullopt;
  }
  if (std::array<char, 1024> response{}; socket->send_all("GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n")) {
    std::ignore = socket->receive(response);
  }
  return socket->certificate_validity();
}

void probe_client_port(const ClusterClient& cluster, const NodeResponse& response, doctor::MemberProbe& probe) {
  const Result<client::Endpoint> port = client::Endpoint::parse(response.endpoint, cluster.security());
  if (!port) {
    return;
  }
  if (!response.view) {
    probe.certificate_validity = probe_certificate_validity(*port);
    return;
  }
  const std::optional<client::HttpResult> metrics =
      client::http_get(*port, metrics_target(response.view->told_by_leader), cluster.timeout_ms());
  if (metrics && metrics->status == 200) {
    probe.metrics = metrics->body;
  }
  if (port->security != nullptr && !reports_certificate(&response, health::kClientPort)) {
    probe.certificate_validity = fetch_certificate_validity(*port, cluster.timeout_ms());
  }
}

/// The error of a peer URL at which no process listens; empty if there is none.
std::string probe_peer_urls(const v1::MemberDescription& member) {
  for (const std::string& url : member.peer_urls()) {
    if (Result<client::Endpoint> port = client::Endpoint::parse(url)) {
      port->security = nullptr;
      if (const Result<client::Socket> socket = client::connect_to(*port, kPeerTimeoutMs); !socket) {
        return socket.error().without_advice();
      }
    }
  }
  return "";
}

/// `response`: from the member, or its failure. Null if the member was not queried.
doctor::MemberProbe probe_member(const ClusterClient& cluster, const v1::MemberDescription& member,
                                 const NodeResponse* response) {
  doctor::MemberProbe probe;
  if (response != nullptr) {
    probe_client_port(cluster, *response, probe);
  }
  if (response != nullptr && response->view) {
    probe.peer_url_error = probe_peer_urls(member);
  }
  if (member.unreachable() && !member.peer_urls().empty() && !reports_certificate(response, health::kPeerPort)) {
    if (const Result<client::Endpoint> port = client::Endpoint::parse(member.peer_urls(0))) {
      probe.peer_certificate_validity = probe_certificate_validity(*port);
    }
  }
  return probe;
}

std::vector<std::string> find_replaced_etcd(const ClusterClient& cluster, const std::vector<NodeResponse>& responses) {
  const MembershipView& view = *best_view(responses);
  const auto source =
      std::ranges::find_if(responses, [&](const NodeResponse& one) { return one.view && &*one.view == &view; });
  const Result<std::string> message = ClusterClient(source->endpoint, cluster.security(), cluster.timeout_ms())
                                          .inspect(service::encode_operator_request(etcd::kReplacedEtcdCall, ""));
  const std::string urls = service::decode_operator_response(message.value_or("")).value_or("");
  std::vector<std::string> running;
  for (const std::string& url : copies_of(split_items(urls))) {
    const auto has_url = [&url](const v1::MemberDescription& member) {
      return std::ranges::count(member.peer_urls(), endpoint_of_url(url), endpoint_of_url) != 0;
    };
    const Result<client::Endpoint> peer = client::Endpoint::parse(endpoint_of_url(url));
    if (peer && std::ranges::none_of(view.members, has_url) && client::connect_to(*peer, kPeerTimeoutMs)) {
      running.push_back(url);
    }
  }
  return running;
}

}  // namespace

doctor::ClusterObservations observe_cluster(const ClusterClient& cluster, std::vector<NodeResponse> responses) {
  doctor::ClusterObservations observed{.responses = std::move(responses)};
  const MembershipView* const view = best_view(observed.responses);
  if (view == nullptr) {
    return observed;
  }
  std::vector<std::pair<std::uint64_t, std::future<doctor::MemberProbe>>> probes;
  for (const v1::MemberDescription& member : view->members) {
    const NodeResponse* const response = result_of(observed.responses, member);
    if (response == nullptr || !response->has_timed_out) {
      probes.emplace_back(
          member.id(), std::async(std::launch::async, probe_member, std::cref(cluster), std::cref(member), response));
    }
  }
  for (auto& [member, probe] : probes) {
    observed.probes.emplace(member, probe.get());
  }
  observed.ranges = fetch_range_layout(cluster, observed.responses);
  observed.running_etcd_urls = find_replaced_etcd(cluster, observed.responses);
  return observed;
}

}  // namespace quorate
