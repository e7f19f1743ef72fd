#include "doctor/node_response.h"

#include <algorithm>
#include <tuple>

#include "base/text.h"
#include "env/address.h"

namespace quorate::doctor {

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

Error explain_missing_view(const std::vector<NodeResponse>& responses) {
  if (responses.empty()) {
    return Error{ErrorCode::io, "no endpoint was given"}.with_advice("specify one with --endpoints host:port");
  }
  const Error* last_with_advice = nullptr;
  for (const NodeResponse& response : responses) {
    const Error& error = response.view.error();
    if (error.is_refusal()) {
      return error;
    }
    last_with_advice = error.advice_bytes != 0 ? &error : last_with_advice;
  }
  const auto reason_of = [last_with_advice](const NodeResponse& response) {
    const Error& error = response.view.error();
    return &error == last_with_advice ? error.text : error.without_advice();
  };
  return {ErrorCode::io, "no node is reachable: " + join(responses, "; ", reason_of)};
}

const NodeResponse* response_of(const std::vector<NodeResponse>& responses, std::uint64_t member) {
  const auto found = std::ranges::find_if(responses, [member](const NodeResponse& response) {
    return response.view && response.view->node.id() == member;
  });
  return found == responses.end() ? nullptr : &*found;
}

const NodeResponse* result_of(const std::vector<NodeResponse>& responses, const v1::MemberDescription& member) {
  if (const NodeResponse* const response = response_of(responses, member.id())) {
    return response;
  }
  const auto failed = std::ranges::find_if(responses, [&member](const NodeResponse& response) {
    return !response.view && is_endpoint_of(member, response.endpoint);
  });
  return failed == responses.end() ? nullptr : &*failed;
}

bool is_endpoint_of(const v1::MemberDescription& member, const std::string& endpoint) {
  return std::ranges::any_of(member.client_urls(),
                             [&](const std::string& url) { return endpoint_of_url(url) == endpoint; });
}

bool can_be_queried(const v1::MemberDescription& member) {
  return !std::ranges::all_of(member.client_urls(), [](const std::string& url) { return url.starts_with("unix"); });
}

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

std::vector<std::string> endpoints_to_await(const std::vector<NodeResponse>& responses) {
  const MembershipView* const view = best_view(responses);
  const bool has_leader = view != nullptr && view->told_by_leader;
  std::vector<std::string> endpoints;
  for (const NodeResponse& response : responses) {
    const auto is_given_up = [&response](const v1::MemberDescription& member) {
      return member.unreachable() && is_endpoint_of(member, response.endpoint);
    };
    if (response.has_timed_out && !(has_leader && std::ranges::any_of(view->members, is_given_up))) {
      endpoints.push_back(response.endpoint);
    }
  }
  return endpoints;
}

}  // namespace quorate::doctor
