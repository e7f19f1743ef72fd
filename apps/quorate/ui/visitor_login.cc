#include "ui/visitor_login.h"

#include <algorithm>
#include <future>
#include <map>
#include <memory>
#include <utility>

#include "net/client/rpc_client.h"

namespace quorate {
namespace {

constexpr int kLoginTimeoutMs = 10'000;
constexpr int kDiscoveryTimeoutMs = 1500;

struct IssuedToken {
  std::string token;
  bool is_for_cluster = false;
};

/// The key of a member's token.
std::string authority_of(const std::string& endpoint) {
  const Result<client::Endpoint> member = client::Endpoint::parse(endpoint, {});
  return member ? member->authority() : endpoint;
}

bool asks_for_login(const NodeResponse& response) {
  return !response.view && (response.view.error().code == ErrorCode::login_required ||
                            response.view.error().code == ErrorCode::login_expired);
}

Result<IssuedToken> log_in_at(const std::string& endpoint, client::Security security,
                              const ui::ApiRequest& api_request) {
  security.login = std::make_shared<client::Login>(std::string(api_request.parameter("name")),
                                                   std::string(api_request.parameter("password")));
  security.login->forward_for({api_request.remote, api_request.common_name});
  const Result<client::Endpoint> member = client::Endpoint::parse(endpoint, security);
  QUORATE_TRY(member);
  Result<client::Socket> socket = client::connect_to(*member, kLoginTimeoutMs);
  QUORATE_TRY(socket);
  const Result<std::string> token = client::RpcClient(std::move(*socket), *member).log_in();
  QUORATE_TRY(token);
  if (token->empty()) {
    return fail(ErrorCode::invalid, "etcdserver: authentication is not enabled");
  }
  return IssuedToken{*token, !security.login->token().empty()};
}

}  // namespace

Result<ui::Credentials> log_in_visitor(const std::string& endpoints, const client::Security& security,
                                       const ui::ApiRequest& api_request) {
  const std::string first = endpoints.substr(0, endpoints.find(','));
  const Result<IssuedToken> issued = log_in_at(first, security, api_request);
  QUORATE_TRY(issued);
  ui::Credentials credentials{.token = issued->token};
  if (issued->is_for_cluster) {
    return credentials;
  }
  credentials.member_tokens[authority_of(first)] = issued->token;
  client::Security visitor = security;
  visitor.login =
      client::Login::forwarded("", {api_request.remote, api_request.common_name}, credentials.member_tokens);
  ClusterClient cluster(endpoints, visitor, kDiscoveryTimeoutMs);
  std::map<std::string, std::future<Result<IssuedToken>>> others;
  for (const NodeResponse& response : cluster.query_all()) {
    if (asks_for_login(response)) {
      others[authority_of(response.endpoint)] =
          std::async(std::launch::async, log_in_at, response.endpoint, cluster.security(), api_request);
    }
  }
  for (auto& [authority, login] : others) {
    credentials.member_tokens[authority] = login.get().value_or(IssuedToken{}).token;
  }
  return credentials;
}

bool lacks_member_token(const ui::ApiRequest& api_request, const std::vector<NodeResponse>& responses) {
  const auto& tokens = api_request.member_tokens;
  const auto may_accept_login = [&tokens](const NodeResponse& response) {
    const auto token = tokens.find(authority_of(response.endpoint));
    const bool has_refused_password = token != tokens.end() && token->second.empty();
    return asks_for_login(response) && !has_refused_password;
  };
  return !tokens.empty() && std::ranges::any_of(responses, may_accept_login);
}

}  // namespace quorate
