#include "cluster/client.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>

#include "base/text.h"
#include "cluster/wrong_port.h"
#include "env/address.h"
#include "net/client/rpc_client.h"
#include "node/health/brief_report.h"
#include "service/operator_call.h"

namespace quorate {
namespace {

constexpr int kChangeTimeoutMs = 10'000;
constexpr auto kMaxResponseAge = std::chrono::seconds(1);
/// So many of the given endpoints are queried first. The others can then respond briefly.
constexpr std::size_t kMaxFirstEndpoints = 5;

Result<MembershipView> describe(const std::string& endpoint, const client::Security& security, int timeout_ms,
                                const std::string& request, const MembershipView* reference) {
  const Result<std::string> response = client::call_node(endpoint, kDescribeMethod, request, timeout_ms, security);
  QUORATE_TRY(response);
  std::optional<MembershipView> view = read_membership_view(*response, reference);
  if (!view) {
    return fail(ErrorCode::invalid, endpoint + " did not respond like a Quorate node");
  }
  return std::move(*view);
}

using PendingView = std::shared_future<Result<MembershipView>>;

/// The first view that arrives. Null if all queries fail, or take longer than kMaxResponseAge.
const MembershipView* await_any_view(const std::vector<PendingView>& queries) {
  const auto deadline = std::chrono::steady_clock::now() + kMaxResponseAge;
  for (bool is_pending = true; is_pending && std::chrono::steady_clock::now() < deadline;) {
    is_pending = false;
    for (const PendingView& query : queries) {
      if (query.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
        is_pending = true;
      } else if (query.get()) {
        return &*query.get();
      }
    }
  }
  return nullptr;
}

/// The nodes omit what the best of the `earlier` responses has, or else the first response to arrive.
std::vector<NodeResponse> query_in_parallel(const std::vector<std::string>& endpoints, const ClusterClient& cluster,
                                            v1::DescribeRequest wanted, const std::vector<NodeResponse>& earlier) {
  const MembershipView* reference = best_view(earlier);
  std::vector<PendingView> waiting;
  for (const std::string& endpoint : endpoints) {
    if (reference == nullptr && waiting.size() == kMaxFirstEndpoints) {
      reference = await_any_view(waiting);
    }
    if (reference != nullptr && reference->health && wanted.known_digest() == 0) {
      wanted.set_known_digest(health::digest_of_common_part(*reference->health));
    }
    waiting.push_back(std::async(std::launch::async, describe, endpoint, cluster.security(), cluster.timeout_ms(),
                                 wanted.SerializeAsString(), reference));
  }
  std::vector<NodeResponse> responses;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    responses.push_back({endpoints[i], waiting[i].get()});
  }
  return responses;
}

/// The endpoints of members that have not been queried yet.
std::vector<std::string> remaining_endpoints(const std::vector<NodeResponse>& responses) {
  std::vector<std::string> endpoints;
  const MembershipView* view = best_view(responses);
  for (const v1::MemberDescription& member : view == nullptr ? std::vector<v1::MemberDescription>() : view->members) {
    const auto knows = [&](const NodeResponse& response) {
      return response.view && response.view->node.id() == member.id();
    };
    if (std::ranges::any_of(responses, knows) || member.client_urls().empty()) {
      continue;
    }
    const std::string endpoint = endpoint_of_url(member.client_urls(0));
    if (std::ranges::find(responses, endpoint, &NodeResponse::endpoint) == responses.end()) {
      endpoints.push_back(endpoint);
    }
  }
  return endpoints;
}

}  // namespace

std::string endpoint_of_url(const std::string& url) {
  const std::string scheme(env::scheme_of(url));
  return (scheme.starts_with("unix") ? scheme + ":" : "") + std::string(env::without_scheme(url));
}

const MembershipView* best_view(const std::vector<NodeResponse>& responses) {
  const auto rank = [](const MembershipView& view) {
    const auto linked = std::ranges::count(view.members, false, &v1::MemberDescription::unreachable);
    return std::tuple(!view.members.empty(), view.told_by_leader, view.node.term(), view.leader != 0, view.commit,
                      linked);
  };
  const MembershipView* best = nullptr;
  for (const NodeResponse& response : responses) {
    if (response.view && (best == nullptr || rank(*response.view) > rank(*best))) {
      best = &*response.view;
    }
  }
  return best;
}

const Error* find_refusal(const std::vector<NodeResponse>& responses) {
  const auto found = std::ranges::find_if(
      responses, [](const NodeResponse& one) { return !one.view && one.view.error().is_refusal(); });
  return found == responses.end() ? nullptr : &found->view.error();
}

std::unexpected<Error> busy_unless_denied(const Error& error) {
  if (error.lacks_rights()) {
    return fail(error.code, error.text);
  }
  return fail(ErrorCode::busy, error.text);
}

ClusterClient::ClusterClient(std::string_view endpoints, client::Security security, CallLimits limits)
    : security_(std::move(security)), limits_(limits) {
  for (const std::string_view endpoint : split_items(endpoints)) {
    security_.insecure_transport = security_.insecure_transport && !endpoint.starts_with("https://");
    endpoints_.push_back(endpoint_of_url(std::string(endpoint)));
  }
}

void ClusterClient::add_endpoint(const std::string& endpoint) {
  if (std::ranges::count(endpoints_, endpoint) == 0) {
    endpoints_.push_back(endpoint);
  }
}

std::vector<NodeResponse> ClusterClient::query_all(const v1::DescribeRequest& wanted) {
  const auto began = std::chrono::steady_clock::now();
  std::vector<NodeResponse> responses = query_in_parallel(endpoints_, *this, wanted, {});
  // Probe for a wrong port only if the queries failed quickly. After a timeout, the node may be frozen, and the probes
  // would time out too.
  if (best_view(responses) == nullptr &&
      std::chrono::steady_clock::now() - began < std::chrono::milliseconds(timeout_ms())) {
    for (NodeResponse& response : responses) {
      response.view = std::unexpected(explain_wrong_port(response.endpoint, security_, response.view.error()));
    }
  }
  std::vector<NodeResponse> more = query_in_parallel(remaining_endpoints(responses), *this, wanted, responses);
  std::ranges::move(more, std::back_inserter(responses));
  if (std::chrono::steady_clock::now() - began > kMaxResponseAge) {
    // A frozen node delayed us, so query again: the early responses are stale, and may name that node as the leader.
    std::vector<NodeResponse*> stale;
    std::vector<std::string> endpoints;
    for (NodeResponse& response : responses) {
      if (response.view) {
        stale.push_back(&response);
        endpoints.push_back(response.endpoint);
      }
    }
    std::vector<NodeResponse> fresh = query_in_parallel(endpoints, *this, wanted, responses);
    for (std::size_t i = 0; i < stale.size(); ++i) {
      *stale[i] = std::move(fresh[i]);
    }
  }
  if (const MembershipView* best = best_view(responses); best != nullptr && best->members.empty()) {
    for (NodeResponse& response : responses) {  // members that are catching up report no membership
      if (response.view) {
        response.view = fail(ErrorCode::io, response.endpoint + " is not ready: " + response.view->node.not_ready());
      }
    }
  }
  return responses;
}

Result<MembershipView> ClusterClient::fetch_view() {
  std::vector<NodeResponse> responses = query_all();
  const MembershipView* best = best_view(responses);
  if (best == nullptr) {
    if (const Error* refusal = find_refusal(responses)) {
      return std::unexpected(*refusal);
    }
    std::string reason = responses.empty() ? "no endpoint given" : "no node is reachable";
    for (const NodeResponse& response : responses) {
      reason += "; " + response.view.error().text;
    }
    return fail(ErrorCode::io, reason);
  }
  MembershipView result = *best;
  std::ranges::stable_partition(responses, [&result](const NodeResponse& response) {
    return response.view && response.view->node.id() != 0 && response.view->node.id() == result.leader;
  });
  endpoints_.clear();
  for (const NodeResponse& response : responses) {
    endpoints_.push_back(response.endpoint);
  }
  return result;
}

Result<std::string> ClusterClient::inspect(const std::string& request) {
  Result<std::string> response = fail(ErrorCode::invalid, "--endpoints is empty");
  for (auto endpoint = endpoints_.begin(); !response && endpoint != endpoints_.end(); ++endpoint) {
    response = client::call_node(*endpoint, service::kInspectMethod, request, timeout_ms(), security_);
  }
  return response;
}

Result<std::string> ClusterClient::change(std::string_view path, const google::protobuf::Message& request) {
  Result<std::string> response = fail(ErrorCode::io, "no endpoint given");
  for (const std::string& endpoint : endpoints_) {
    Result<NodeConnection> connection =
        NodeConnection::open(endpoint, security_, {.connect_timeout_ms = kChangeTimeoutMs});
    if (connection) {
      return connection->call(path, request.SerializeAsString());
    }
    response = std::unexpected(connection.error());
  }
  return response;
}

Result<std::string> ClusterClient::call(const std::string& endpoint, std::string_view path, std::string_view request) {
  if (!connections_.contains(endpoint)) {
    Result<NodeConnection> connection = NodeConnection::open(endpoint, security_, limits_);
    QUORATE_TRY(connection);
    connections_.emplace(endpoint, std::move(*connection));
  }
  return connections_.at(endpoint).call(path, request);
}

}  // namespace quorate
