#include "doctor/diagnosis.h"

#include <algorithm>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "cluster/health.h"
#include "cluster/http_get.h"
#include "doctor/cluster_findings.h"

namespace quorate {
namespace {

constexpr int kPeerTimeoutMs = 1000;

MemberProbe probe_member(const std::string& endpoint, const v1::MemberDescription& member,
                         const client::Security& security, int timeout_ms) {
  MemberProbe probe;
  if (const Result<client::Endpoint> clients = client::Endpoint::parse(endpoint, security)) {
    if (const std::optional<HttpAnswer> answer = http_get(*clients, "/metrics", timeout_ms);
        answer && answer->status == 200) {
      probe.metrics = answer->body;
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
      probe.peer_url_error = socket.error().text.substr(0, socket.error().text.find(';'));
    }
  }
  return probe;
}

/// After a start, members need a moment to connect to each other and to hear of the leaders.
bool may_be_starting(const std::vector<NodeAnswer>& answers) {
  return best_view(answers) != nullptr && std::ranges::any_of(judge_health(answers).findings, [](const Finding& one) {
           return one.kind == "link_missing" || one.kind == "no_leader" || one.kind == "member_without_leader";
         });
}

}  // namespace

Diagnosis examine_running(ClusterClient& cluster, std::chrono::seconds link_timeout) {
  std::vector<NodeAnswer> answers = cluster.ask_all();
  for (auto waited = std::chrono::seconds(0); waited < link_timeout && may_be_starting(answers); ++waited) {
    std::this_thread::sleep_for(std::chrono::seconds(1));
    answers = cluster.ask_all();
  }
  if (best_view(answers) != nullptr) {
    return examine_answers(cluster, std::move(answers));
  }
  for (const NodeAnswer& answer : answers) {
    if (const std::string& text = answer.view.error().text; text.contains(" refused: ")) {
      return {.not_seen = {text}};  // the node runs, and its error says what the command lacks
    }
  }
  std::string why = "no member answers";
  for (const NodeAnswer& answer : answers) {
    const std::string& text = answer.view.error().text;
    why += (&answer == answers.data() ? ": " : "; ") + text.substr(0, text.find(';'));
  }
  return {.not_seen = {why + ". --endpoints needs the client URL of a member, not its port for peers or for "
                             "ZooKeeper's clients. If all are stopped, look at their data: --data-dir DIRECTORY"}};
}

Diagnosis examine_answers(const ClusterClient& cluster, std::vector<NodeAnswer> answers) {
  const int timeout_ms = cluster.timeout_ms();
  ClusterFacts facts{.answers = std::move(answers)};
  Diagnosis diagnosis;
  const MembershipView* view = best_view(facts.answers);
  diagnosis.summary = view->node.tree().empty() ? "" : describe_members(*view) + "\n";
  std::vector<std::pair<std::uint64_t, std::future<MemberProbe>>> probes;
  for (const v1::MemberDescription& member : view->members) {
    if (const NodeAnswer* answer = answer_of(facts.answers, member.id())) {
      probes.emplace_back(member.id(), std::async(std::launch::async, [&cluster, &member, answer, timeout_ms] {
                            return probe_member(answer->endpoint, member, cluster.security(), timeout_ms);
                          }));
    }
  }
  for (auto& [member, probe] : probes) {
    facts.probes.emplace(member, probe.get());
  }
  facts.now = std::chrono::duration<double>(std::chrono::system_clock::now().time_since_epoch()).count();
  diagnosis.findings = examine_cluster(facts);
  const ClusterHealth health = judge_health(facts.answers);
  diagnosis.looked_at = health.survey.scope();
  diagnosis.not_looked_at = health.survey.gaps();
  for (const health::NodeReport& report : health.survey.reports()) {
    if (const std::optional<Duration> timeout = report.election_timeout()) {
      diagnosis.election_timeouts_ms[report.name] = *timeout / std::chrono::milliseconds(1);
    }
  }
  return diagnosis;
}

}  // namespace quorate
