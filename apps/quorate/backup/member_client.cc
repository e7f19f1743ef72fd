#include "backup/member_client.h"

#include <algorithm>

#include "backup/repository.h"
#include "backup/services.h"
#include "cluster/health_evaluation.h"
#include "codec/crc32c.h"
#include "service/operator_call.h"

namespace quorate::backup_cli {
namespace {

constexpr int kMemberConnectTimeoutMs = 3000;
constexpr int kMemberCallTimeoutMs = 10'000;

}  // namespace

Result<MemberClient> MemberClient::discover(const Options& options, const std::string& endpoints) {
  ClusterClient client(endpoints, options.security);
  std::vector<NodeResponse> responses = client.query_all();
  std::ranges::stable_sort(responses, {}, [](const NodeResponse& one) {
    return !one.view ? 2 : one.view->told_by_leader ? 1 : 0;
  });
  Cluster cluster{.security = client.security(),
                  .zookeeper_login = options.zookeeper_login,
                  .repository = codec::crc32c(repository_identity(options.repository))};
  if (cluster.zookeeper_login.empty() && options.security.login != nullptr) {
    cluster.zookeeper_login = options.security.login->user_and_password();
  }
  std::string reasons;
  for (const NodeResponse& response : responses) {
    cluster.endpoints.push_back(response.endpoint);
    if (!response.view || !response.view->health) {
      reasons +=
          "; " + (response.view ? response.endpoint + " does not name its services" : response.view.error().text);
      continue;
    }
    cluster.disks.push_back(response.view->health->disk);
    for (const health::ServiceReport& service : response.view->health->services) {
      cluster.services.insert(service.name);
    }
  }
  // A given endpoint may be a load balancer, through which reports would not reach each member.
  const MembershipView* const view = best_view(responses);
  for (const v1::MemberDescription& member : view != nullptr ? view->members : std::vector<v1::MemberDescription>()) {
    if (!can_be_queried(member)) {
      continue;
    }
    const std::string& endpoint = cluster.advertised.emplace_back(endpoint_of_url(member.client_urls(0)));
    if (std::ranges::count(cluster.endpoints, endpoint) == 0) {
      cluster.endpoints.push_back(endpoint);
    }
  }
  if (cluster.services.empty() && options.lacks_quorum) {  // a restarted survivor describes nothing
    cluster.services.insert(options.services.begin(), options.services.end());
    reasons += ". If the survivors have restarted, stop the newest one and use --data-dir";
  }
  if (cluster.services.empty()) {
    return fail(ErrorCode::busy, "no member is available" + reasons);
  }
  return MemberClient(std::move(cluster));
}

void MemberClient::add_members_of(const MemberClient& other) {
  for (const std::string& endpoint : other.endpoints()) {
    if (std::ranges::count(endpoints(), endpoint) == 0) {
      cluster_.endpoints.push_back(endpoint);
    }
  }
}

Result<std::string> MemberClient::send(std::size_t member, std::string_view path, std::string_view message) {
  if (!connections_.contains(member)) {
    const Result<client::Endpoint> endpoint = client::Endpoint::parse(endpoints()[member], security());
    QUORATE_TRY(endpoint);
    Result<client::Socket> socket = client::connect_to(*endpoint, kMemberConnectTimeoutMs);
    QUORATE_TRY(socket);
    socket->set_timeout(kMemberCallTimeoutMs);
    connections_.try_emplace(member, std::move(*socket), *endpoint).first->second.allow_large_messages();
  }
  std::string response;
  const Status done = connections_.at(member).call(path, message, [&response](std::string_view one) {
    response = one;
    return Status();
  });
  if (!done) {
    connections_.erase(member);
    return std::unexpected(done.error());
  }
  return response;
}

Result<archive::Response> MemberClient::call(std::size_t member, const std::string& service, archive::Request request) {
  request.login = service == kTree ? cluster_.zookeeper_login : "";
  request.repository = cluster_.repository;
  const Result<std::string> sent =
      send(member, service::kInspectMethod,
           service::encode_operator_request(archive::call_of(service),
                                            codec::encode_message(request, archive::kRequestFields)));
  if (!sent) {
    return fail(sent.error().lacks_rights() ? sent.error().code : ErrorCode::busy, sent.error().text);
  }
  const Result<std::string> bytes = service::decode_operator_response(*sent);
  if (!bytes && bytes.error().code == ErrorCode::foreign && request.kind != archive::Request::Kind::log) {
    return fail(ErrorCode::busy, endpoints()[member] + " does not run " + service);
  }
  if (!bytes) {
    return std::unexpected(bytes.error().with_context(endpoints()[member]));
  }
  auto response = codec::decode_message<archive::Response>(*bytes, archive::kResponseFields);
  return response ? Result<archive::Response>(std::move(*response))
                  : fail(ErrorCode::invalid, endpoints()[member] + " sent a malformed response");
}

void MemberClient::tell_all(const std::string& service, const archive::Request& request) {
  for (std::size_t member = 0; member < size(); ++member) {
    static_cast<void>(call(member, service, request));
  }
}

}  // namespace quorate::backup_cli
