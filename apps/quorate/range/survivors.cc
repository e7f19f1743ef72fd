#include "range/survivors.h"

#include <algorithm>
#include <cstdio>
#include <future>
#include <set>
#include <utility>

#include "net/client/login.h"
#include "server/command_line/output.h"
#include "server/members/recovery_calls.h"

namespace quorate::range_cli {

Survivors::Survivors(const RangeClient& client) : client_(client) {
  std::set<std::string> tried;
  for (std::vector<std::string> next = client.cluster().endpoints(); !next.empty();) {
    tried.insert(next.begin(), next.end());
    survey(std::exchange(next, {}));
    for (const cluster::Survey& one : surveys_) {
      for (const cluster::Survey::Member& member : one.members) {
        const std::string endpoint = member.client_urls.empty() ? "" : endpoint_of_url(member.client_urls.front());
        if (!endpoint.empty() && !endpoints_.contains(member.node) && tried.insert(endpoint).second) {
          next.push_back(endpoint);
        }
      }
    }
  }
}

/// A token of one member may be newer than the state of another, which would then wait for a quorum.
RangeClient Survivors::client_at(const std::string& endpoint) const {
  client::Security security = client_.cluster().security();
  if (security.login != nullptr) {
    security.login = security.login->without_token();
  }
  return {endpoint, security, client_.timeout()};
}

/// Each call has a new connection, because the members restart between them.
Result<std::string> Survivors::call_at(const std::string& endpoint, std::string_view name, std::string_view request,
                                       std::string_view method) const {
  const Result<std::string> sent =
      client_at(endpoint).cluster().call(endpoint, method, service::encode_operator_request(name, request));
  return sent ? service::decode_operator_response(*sent) : busy_unless_denied(sent.error());
}

Result<std::string> Survivors::call(NodeId survivor, std::string_view name, std::string_view request) const {
  return call_at(endpoint_of(survivor), name, request);
}

void Survivors::survey(const std::vector<std::string>& endpoints) {
  std::vector<std::future<Result<std::string>>> calls;
  for (const std::string& endpoint : endpoints) {
    calls.push_back(
        std::async(std::launch::async, [this, &endpoint] { return call_at(endpoint, server::kSurveyCall, ""); }));
  }
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const Result<std::string> response = calls[i].get();
    if (!response && response.error().lacks_rights()) {
      print_format(stderr, "%s refuses this user: %s\n", endpoints[i].c_str(), response.error().text.c_str());
    }
    std::optional<cluster::Survey> one = cluster::decode_survey(response.value_or(""));
    if (one && std::ranges::count(surveys_, one->node, &cluster::Survey::node) == 0) {
      endpoints_[one->node] = endpoints[i];
      surveys_.push_back(std::move(*one));
    }
  }
}

Status Survivors::take_step(const std::vector<NodeId>& survivors, const std::vector<NodeId>& lost) {
  std::vector<std::string> endpoints;
  for (const NodeId survivor : survivors) {
    endpoints.push_back(endpoint_of(survivor));
  }
  surveys_.clear();
  survey(endpoints);
  const auto deliver = [this](NodeId receiver, cluster::Rights rights, const group::QuorumRecovery& step) -> Status {
    const std::string_view method =
        rights == cluster::Rights::linearizable ? service::kCommandMethod : service::kInspectMethod;
    QUORATE_TRY(call_at(endpoint_of(receiver), server::kRecoverCall, group::encode_quorum_recovery(step), method));
    return {};
  };
  return cluster::advance_recovery(surveys_, survivors, lost, deliver);
}

Status Survivors::recover(const std::vector<NodeId>& survivors, const std::vector<NodeId>& lost) {
  const Status done = client_.repeat([&] { return take_step(survivors, lost); });
  return done ? done : fail(done.error().code, done.error().text + ". Repeat this command to continue the recovery");
}

}  // namespace quorate::range_cli
