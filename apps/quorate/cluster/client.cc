#include "cluster/client.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>

#include "base/text.h"
#include "cluster/wrong_port.h"
#include "net/client/rpc_client.h"
#include "node/health/brief_report.h"
#include "server/command_line/output.h"
#include "service/operator_call.h"

namespace quorate {
namespace {

constexpr int kChangeTimeoutMs = 10'000;
/// A frozen member delays a command only this long, unless its response may matter.
constexpr int kFirstTimeoutMs = 1500;
constexpr auto kMaxResponseAge = std::chrono::seconds(1);
/// So many of the given endpoints are queried first. The others can then respond briefly.
constexpr std::size_t kMaxFirstEndpoints = 5;

NodeResponse describe(const std::string& endpoint, const client::Security& security, int timeout_ms,
                      const std::string& request, const MembershipView* reference) {
  const auto began = std::chrono::steady_clock::now();
  const Result<std::string> sent = client::call_node(endpoint, kDescribeMethod, request, timeout_ms, security);
  if (!sent) {
    // The kernel's timer may end a tick early.
    const bool is_late = std::chrono::steady_clock::now() - began >= std::chrono::milliseconds(timeout_ms * 9 / 10);
    if (is_late && sent.error().code == ErrorCode::no_response) {
      return {endpoint,
              fail(ErrorCode::no_response, endpoint + " accepts connections, but does not respond",
                   "if its process, container or virtual machine is frozen, resume it"),
              true};
    }
    return {endpoint, std::unexpected(sent.error()), is_late && !sent.error().is_refusal()};
  }
  std::optional<MembershipView> view = doctor::read_membership_view(*sent, reference);
  if (!view) {
    return {endpoint, fail(ErrorCode::invalid, endpoint + " did not respond like a Quorate node")};
  }
  return {endpoint, std::move(*view)};
}

using PendingView = std::shared_future<NodeResponse>;

/// The first view that arrives. Null if all queries fail, or take longer than kMaxResponseAge.
const MembershipView* await_any_view(const std::vector<PendingView>& queries) {
  const auto deadline = std::chrono::steady_clock::now() + kMaxResponseAge;
  for (bool is_pending = true; is_pending && std::chrono::steady_clock::now() < deadline;) {
    is_pending = false;
    for (const PendingView& query : queries) {
      if (query.wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
        is_pending = true;
      } else if (query.get().view) {
        return &*query.get().view;
      }
    }
  }
  return nullptr;
}

/// The nodes omit what the best of the `earlier` responses has, or else the first response to arrive.
std::vector<NodeResponse> query_in_parallel(const std::vector<std::string>& endpoints, const client::Security& security,
                                            int timeout_ms, v1::DescribeRequest wanted,
                                            const std::vector<NodeResponse>& earlier) {
  const MembershipView* reference = best_view(earlier);
  std::vector<PendingView> waiting;
  for (const std::string& endpoint : endpoints) {
    if (reference == nullptr && waiting.size() == kMaxFirstEndpoints) {
      reference = await_any_view(waiting);
    }
    if (reference != nullptr && reference->health && wanted.known_digest() == 0) {
      wanted.set_known_digest(health::digest_of_common_part(*reference->health));
    }
    waiting.push_back(std::async(std::launch::async, describe, endpoint, security, timeout_ms,
                                 wanted.SerializeAsString(), reference));
  }
  std::vector<NodeResponse> responses;
  for (const PendingView& query : waiting) {
    responses.push_back(query.get());
  }
  return responses;
}

}  // namespace

std::unexpected<Error> busy_unless_denied(const Error& error) {
  if (error.lacks_rights()) {
    return fail(error.code, error.text);
  }
  return fail(ErrorCode::busy, error.text);
}

ClusterClient::ClusterClient(std::string_view endpoints, client::Security security, client::CallLimits limits)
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
  std::vector<NodeResponse> responses = query_once(wanted, std::min(timeout_ms(), kFirstTimeoutMs));
  const std::vector<std::string> awaited = endpoints_to_await(responses);
  if (awaited.empty() || timeout_ms() <= kFirstTimeoutMs) {
    return responses;
  }
  if (!announcing_command_.empty()) {
    const std::string who =
        awaited.size() > kMaxFirstEndpoints ? std::to_string(awaited.size()) + " nodes" : list_of_names(awaited);
    print_error(announcing_command_, "waiting up to " + std::to_string(timeout_ms() / 1000) + " s for " + who);
  }
  return query_once(wanted, timeout_ms());
}

std::vector<NodeResponse> ClusterClient::query_once(const v1::DescribeRequest& wanted, int timeout_ms) const {
  const auto began = std::chrono::steady_clock::now();
  std::vector<NodeResponse> responses = query_in_parallel(endpoints_, security_, timeout_ms, wanted, {});
  // Probe for a wrong port only if the queries failed quickly. After a timeout, the node may be frozen, and the probes
  // would time out too.
  if (best_view(responses) == nullptr && std::ranges::none_of(responses, &NodeResponse::has_timed_out)) {
    for (NodeResponse& response : responses) {
      response.view = std::unexpected(explain_wrong_port(response.endpoint, security_, response.view.error()));
    }
  }
  std::vector<NodeResponse> more =
      query_in_parallel(remaining_endpoints(responses), security_, timeout_ms, wanted, responses);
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
    std::vector<NodeResponse> fresh = query_in_parallel(endpoints, security_, timeout_ms, wanted, responses);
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
    return std::unexpected(explain_missing_view(responses));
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

Result<std::string> ClusterClient::change(std::string_view path, const std::string& request) {
  Result<std::string> response = fail(ErrorCode::io, "no endpoint given");
  std::optional<Error> denial;
  for (const std::string& endpoint : endpoints_) {
    if (denial && !endpoint.starts_with("unix:")) {
      continue;
    }
    Result<client::NodeConnection> connection =
        client::NodeConnection::open(endpoint, security_, {.connect_timeout_ms = kChangeTimeoutMs});
    if (connection) {
      response = connection->call(path, request);
      if (!response && client::may_take_effect(response.error())) {
        return std::unexpected(response.error()
                                   .with_context("the outcome is unknown")
                                   .with_advice("the change may still take effect, so check before you repeat it"));
      }
      if (response || response.error().code != ErrorCode::permission_denied) {
        return response;
      }
      denial = response.error();
    } else {
      response = std::unexpected(connection.error());
    }
  }
  return denial ? std::unexpected(*denial) : response;
}

Result<std::string> ClusterClient::call(const std::string& endpoint, std::string_view path, std::string_view request) {
  if (!connections_.contains(endpoint)) {
    Result<client::NodeConnection> connection = client::NodeConnection::open(endpoint, security_, limits_);
    QUORATE_TRY(connection);
    connections_.emplace(endpoint, std::move(*connection));
  }
  return connections_.at(endpoint).call(path, request);
}

}  // namespace quorate
