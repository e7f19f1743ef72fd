#include "range/survivors.h"

#include <algorithm>
#include <cstdio>
#include <future>
#include <set>
#include <utility>

#include "base/text.h"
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
  return {endpoint, std::move(security), client_.timeout()};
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

std::vector<NodeId> Survivors::find(std::string_view name) const {
  std::set<NodeId> found;
  for (const cluster::Survey& one : surveys_) {
    for (const cluster::Survey::Member& member : one.members) {
      if (member.name == name || hex(member.node.value()) == name) {
        found.insert(member.node);
      }
    }
  }
  return {found.begin(), found.end()};
}

std::string Survivors::names_of(const std::vector<NodeId>& nodes) const {
  std::map<NodeId, std::string> known;
  for (const cluster::Survey& one : surveys_) {
    for (const cluster::Survey::Member& member : one.members) {
      if (std::ranges::count(nodes, member.node) != 0 &&
          (!known.contains(member.node) || member.name != hex(member.node.value()))) {
        known[member.node] = member.name;
      }
    }
  }
  std::vector<std::string> names;
  for (const auto& [node, name] : known) {
    names.push_back(name);
  }
  std::ranges::sort(names);
  return join(names, ",");
}

Status Survivors::take_step(const std::vector<NodeId>& survivors, const std::vector<NodeId>& lost) {
  std::vector<std::string> endpoints;
  for (const NodeId survivor : survivors) {
    endpoints.push_back(endpoint_of(survivor));
  }
  surveys_.clear();
  survey(endpoints);
  if (surveys_.size() < survivors.size()) {
    return fail(ErrorCode::busy, std::to_string(surveys_.size()) + " of " + std::to_string(survivors.size()) +
                                     " survivors have restarted");
  }
  const Result<std::optional<cluster::RecoveryStep>> step = cluster::plan_recovery_step(surveys_, lost);
  QUORATE_TRY(step);
  if (*step) {
    for (const NodeId receiver : (*step)->receivers) {
      const bool has_leader = std::ranges::find(surveys_, receiver, &cluster::Survey::node)->logs.front().has_leader;
      const std::string_view method = has_leader ? service::kCommandMethod : service::kInspectMethod;
      const std::string request = group::encode_quorum_recovery((*step)->recovery);
      QUORATE_TRY(call_at(endpoint_of(receiver), server::kRecoverCall, request, method));
    }
    return fail(ErrorCode::busy, (*step)->recovery.is_frozen() ? "the survivors restart with a new cluster ID"
                                                               : "the survivors restart from the most recent logs");
  }
  for (const cluster::Survey& one : surveys_) {
    const auto is_linked = [&one](NodeId other) { return one.find(other) != nullptr && one.find(other)->is_linked; };
    const auto has_joined = [&](const cluster::Survey::Log& log) {
      const bool is_recovered = one.recovery && one.recovery->source_of(log.group) != nullptr;
      return !is_recovered || (log.has_leader && one.recovery->allows_campaign(log.group, log.last));
    };
    if (!std::ranges::all_of(survivors, is_linked) || !std::ranges::all_of(one.logs, has_joined)) {
      return fail(ErrorCode::busy, one.name + " has not caught up with the new leaders");
    }
  }
  return {};
}

Status Survivors::recover(const std::vector<NodeId>& survivors, const std::vector<NodeId>& lost) {
  const Status done = client_.repeat([&] { return take_step(survivors, lost); });
  return done ? done : fail(done.error().code, done.error().text + ". Repeat this command to continue the recovery");
}

}  // namespace quorate::range_cli
