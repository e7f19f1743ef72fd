#include "cluster/client.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <optional>

#include "base/text.h"
#include "cluster/wrong_port.h"
#include "net/client/rpc_client.h"
#include "service/operator_call.h"

namespace quorate {
namespace {

constexpr std::string_view kDescribe = "/quorate.v1.Membership/Describe";
constexpr int kChangeTimeoutMs = 10'000;
constexpr auto kFreshAnswer = std::chrono::seconds(1);

Result<MembershipView> describe(const std::string& endpoint, const client::Security& security, int timeout_ms,
                                const std::string& request) {
  const Result<std::string> answer = client::call_node(endpoint, kDescribe, request, timeout_ms, security);
  QUORATE_TRY(answer);
  std::optional<MembershipView> view = read_membership_view(*answer);
  if (!view) {
    return fail(ErrorCode::invalid, endpoint + " does not answer as a Quorate node");
  }
  return std::move(*view);
}

std::vector<NodeAnswer> ask_at_once(const std::vector<std::string>& endpoints, const client::Security& security,
                                    int timeout_ms, const std::string& request) {
  std::vector<std::future<Result<MembershipView>>> waiting;
  for (const std::string& endpoint : endpoints) {
    waiting.push_back(std::async(std::launch::async, describe, endpoint, security, timeout_ms, request));
  }
  std::vector<NodeAnswer> answers;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    answers.push_back({endpoints[i], waiting[i].get()});
  }
  return answers;
}

/// Endpoints of members that have not answered yet.
std::vector<std::string> unasked_endpoints(const std::vector<NodeAnswer>& answers) {
  std::vector<std::string> endpoints;
  const MembershipView* view = best_view(answers);
  for (const v1::MemberDescription& member : view == nullptr ? std::vector<v1::MemberDescription>() : view->members) {
    const auto knows = [&](const NodeAnswer& answer) { return answer.view && answer.view->node.id() == member.id(); };
    if (std::ranges::any_of(answers, knows) || member.client_urls().empty()) {
      continue;
    }
    const std::string endpoint = endpoint_of_url(member.client_urls(0));
    if (std::ranges::find(answers, endpoint, &NodeAnswer::endpoint) == answers.end()) {
      endpoints.push_back(endpoint);
    }
  }
  return endpoints;
}

}  // namespace

std::string endpoint_of_url(const std::string& url) {
  const std::size_t scheme = url.find("://");
  if (scheme == std::string::npos) {
    return url;
  }
  return (url.starts_with("unix") ? url.substr(0, scheme + 1) : "") + url.substr(scheme + 3);
}

const MembershipView* best_view(const std::vector<NodeAnswer>& answers) {
  const auto rank = [](const MembershipView& view) {
    const auto linked = std::ranges::count(view.members, false, &v1::MemberDescription::unreachable);
    return std::tuple(!view.members.empty(), view.told_by_leader, view.node.term(), view.leader != 0, view.commit,
                      linked);
  };
  const MembershipView* best = nullptr;
  for (const NodeAnswer& answer : answers) {
    if (answer.view && (best == nullptr || rank(*answer.view) > rank(*best))) {
      best = &*answer.view;
    }
  }
  return best;
}

ClusterClient::ClusterClient(std::string_view endpoints, client::Security security, int timeout_ms)
    : security_(std::move(security)), timeout_ms_(timeout_ms) {
  for (const std::string_view endpoint : split_items(endpoints)) {
    security_.insecure_transport = security_.insecure_transport && !endpoint.starts_with("https://");
    endpoints_.push_back(endpoint_of_url(std::string(endpoint)));
  }
}

std::vector<NodeAnswer> ClusterClient::ask_all(const v1::DescribeRequest& wanted) {
  const std::string request = wanted.SerializeAsString();
  const auto began = std::chrono::steady_clock::now();
  std::vector<NodeAnswer> answers = ask_at_once(endpoints_, security_, timeout_ms_, request);
  // After a timeout the node may be frozen, and the probes would only time out too.
  if (best_view(answers) == nullptr &&
      std::chrono::steady_clock::now() - began < std::chrono::milliseconds(timeout_ms_)) {
    for (NodeAnswer& answer : answers) {
      answer.view = std::unexpected(explain_wrong_port(answer.endpoint, security_, answer.view.error()));
    }
  }
  std::vector<NodeAnswer> more = ask_at_once(unasked_endpoints(answers), security_, timeout_ms_, request);
  std::ranges::move(more, std::back_inserter(answers));
  if (std::chrono::steady_clock::now() - began > kFreshAnswer) {
    // A frozen node made us wait, so ask again. The early answers are stale, and may name that node as the leader.
    for (NodeAnswer& answer : answers) {
      if (answer.view) {
        answer.view = describe(answer.endpoint, security_, timeout_ms_, request);
      }
    }
  }
  if (const MembershipView* best = best_view(answers); best != nullptr && best->members.empty()) {
    for (NodeAnswer& answer : answers) {  // members that catch up tell nothing about the cluster
      if (answer.view) {
        answer.view = fail(ErrorCode::io, answer.endpoint + " is not ready: " + answer.view->node.not_ready());
      }
    }
  }
  return answers;
}

Result<MembershipView> ClusterClient::look() {
  std::vector<NodeAnswer> answers = ask_all();
  const MembershipView* best = best_view(answers);
  if (best == nullptr) {
    std::string why = answers.empty() ? "no endpoint given" : "no node answers";
    for (const NodeAnswer& answer : answers) {
      why += "; " + answer.view.error().text;
    }
    return fail(ErrorCode::io, why);
  }
  MembershipView result = *best;
  std::ranges::stable_partition(answers, [&result](const NodeAnswer& answer) {
    return answer.view && answer.view->node.id() != 0 && answer.view->node.id() == result.leader;
  });
  endpoints_.clear();
  for (const NodeAnswer& answer : answers) {
    endpoints_.push_back(answer.endpoint);
  }
  return result;
}

Result<std::string> ClusterClient::inspect(const std::string& request) {
  Result<std::string> answer = fail(ErrorCode::invalid, "--endpoints is empty");
  for (auto endpoint = endpoints_.begin(); !answer && endpoint != endpoints_.end(); ++endpoint) {
    answer = client::call_node(*endpoint, service::kInspectMethod, request, timeout_ms_, security_);
  }
  return answer;
}

Result<std::string> ClusterClient::change(std::string_view path, const google::protobuf::Message& request) {
  Result<std::string> answer = fail(ErrorCode::io, "no endpoint given");
  for (const std::string& endpoint : endpoints_) {
    const Result<client::Endpoint> where = client::Endpoint::parse(endpoint, security_);
    Result<client::Socket> socket =
        where ? client::connect_to(*where, kChangeTimeoutMs) : std::unexpected(where.error());
    if (!socket) {
      answer = std::unexpected(socket.error());
      continue;
    }
    std::string last;
    const Status done = client::RpcClient(std::move(*socket), *where)
                            .call(path, request.SerializeAsString(), [&last](std::string_view one) {
                              last = one;
                              return Status();
                            });
    return done ? Result<std::string>(std::move(last)) : std::unexpected(done.error());
  }
  return answer;
}

}  // namespace quorate
