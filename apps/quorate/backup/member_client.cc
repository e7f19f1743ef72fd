#include "backup/member_client.h"

#include <algorithm>

#include "backup/services.h"
#include "backup/storage/repository.h"
#include "codec/crc32c.h"
#include "service/operator_call.h"

namespace quorate::backup_cli {
namespace {

constexpr client::CallLimits kMemberLimits{
    .connect_timeout_ms = 3000, .call_timeout_ms = 10'000, .allows_large_responses = true};

/// The order in which members are tried. Followers come first, so that a backup does not slow down the leader.
enum class SourceRank : std::uint8_t { follower, leader, unreachable };

SourceRank source_rank_of(const NodeResponse& response) {
  if (!response.view) {
    return SourceRank::unreachable;
  }
  return response.view->told_by_leader ? SourceRank::leader : SourceRank::follower;
}

}  // namespace

Result<MemberClient> MemberClient::discover(const Options& options, const std::string& endpoints) {
  client::Security security = options.security;
  security.operator_login = options.zookeeper_login;  // for the audit log
  ClusterClient given(endpoints, security);
  std::vector<NodeResponse> responses = given.query_all();
  std::ranges::stable_sort(responses, {}, source_rank_of);
  ClusterClient members("", given.security(), kMemberLimits);
  Cluster cluster{.zookeeper_login = options.zookeeper_login,
                  .repository = codec::crc32c(backup::repository_identity(options.repository))};
  if (cluster.zookeeper_login.empty() && options.security.login != nullptr) {
    cluster.zookeeper_login = options.security.login->user_and_password();
  }
  std::string reasons;
  for (const NodeResponse& response : responses) {
    members.add_endpoint(response.endpoint);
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
    if (!doctor::can_be_queried(member)) {
      continue;
    }
    cluster.advertised.push_back(endpoint_of_url(member.client_urls(0)));
    members.add_endpoint(cluster.advertised.back());
  }
  if (cluster.services.empty() && options.lacks_quorum) {  // a restarted survivor describes nothing
    cluster.services.insert(options.services.begin(), options.services.end());
    reasons += ". If the survivors have restarted, stop the newest one and use --data-dir";
  }
  if (cluster.services.empty()) {
    return fail(ErrorCode::busy, "no member is available" + reasons);
  }
  return MemberClient(members, std::move(cluster));
}

void MemberClient::add_members_of(const MemberClient& other) {
  for (const std::string& endpoint : other.endpoints()) {
    client_.add_endpoint(endpoint);
  }
}

Result<std::string> MemberClient::send(std::size_t member, std::string_view path, std::string_view message) {
  return client_.call(endpoints()[member], path, message);
}

Result<backup::Response> MemberClient::call(std::size_t member, const std::string& service, backup::Request request) {
  request.login = service == kTree ? cluster_.zookeeper_login : "";
  request.repository = cluster_.repository;
  const Result<std::string> sent =
      send(member, service::kInspectMethod,
           service::encode_operator_request(backup::call_of(service),
                                            codec::encode_message(request, backup::kRequestFields)));
  if (!sent) {
    return busy_unless_denied(sent.error());
  }
  const Result<std::string> bytes = service::decode_operator_response(*sent);
  if (!bytes && bytes.error().code == ErrorCode::foreign && request.kind != backup::Request::Kind::log) {
    return fail(ErrorCode::busy, endpoints()[member] + " does not run " + service);
  }
  if (!bytes) {
    return std::unexpected(bytes.error().with_context(endpoints()[member]));
  }
  auto response = codec::decode_message<backup::Response>(*bytes, backup::kResponseFields);
  if (!response) {
    return fail(ErrorCode::invalid, endpoints()[member] + " sent a malformed response");
  }
  return std::move(*response);
}

void MemberClient::tell_all(const std::string& service, const backup::Request& request) {
  for (std::size_t member = 0; member < size(); ++member) {
    static_cast<void>(call(member, service, request));
  }
}

}  // namespace quorate::backup_cli
