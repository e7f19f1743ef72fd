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

std::vector<std::string> endpoints_in(std::string_view urls) {
  std::vector<std::string> endpoints;
  for (const std::string_view url : split_items(urls)) {
    endpoints.push_back(endpoint_of_url(std::string(url)));
  }
  return endpoints;
}

client::Security security_for_urls(std::string_view urls, client::Security security) {
  for (const std::string_view url : split_items(urls)) {
    security.insecure_transport = security.insecure_transport && !url.starts_with("https://");
  }
  return security;
}

}  // namespace

ClusterClient::ClusterClient(std::string_view endpoints, const client::Security& security, client::CallLimits limits)
    : FailoverClient(endpoints_in(endpoints), security_for_urls(endpoints, security), limits),
      security_(security_for_urls(endpoints, security)) {}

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
  std::vector<NodeResponse> responses = query_in_parallel(endpoints(), security_, timeout_ms, wanted, {});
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
    std::vector<std::string> responders;
    for (NodeResponse& response : responses) {
      if (response.view) {
        stale.push_back(&response);
        responders.push_back(response.endpoint);
      }
    }
    std::vector<NodeResponse> fresh = query_in_parallel(responders, security_, timeout_ms, wanted, responses);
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
  std::vector<std::string> leader_first;
  std::ranges::transform(responses, std::back_inserter(leader_first), &NodeResponse::endpoint);
  set_endpoints(std::move(leader_first));
  return result;
}

Result<std::string> ClusterClient::inspect(const std::string& request) {
  return call_any(service::kInspectMethod, request);
}

}  // namespace quorate
