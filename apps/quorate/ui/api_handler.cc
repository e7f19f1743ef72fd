#include "ui/api_handler.h"

#include <algorithm>
#include <charconv>
#include <future>
#include <utility>
#include <vector>

#include "admin/top_command.h"
#include "base/text.h"
#include "cluster/cluster_json.h"
#include "cluster/finding.h"
#include "cluster/probes.h"
#include "cluster/product_findings.h"
#include "codec/json.h"
#include "doctor/cluster_diagnosis.h"
#include "etcd/rpc.pb.h"
#include "net/client/rpc_client.h"
#include "ranges/admin/messages.h"
#include "server/metrics/load_report.h"
#include "service/operator_call.h"
#include "space/command.h"
#include "ui/key_change.h"
#include "ui/key_history.h"
#include "ui/local_responses.h"
#include "ui/visitor_login.h"

namespace quorate {
namespace {

constexpr int kQueryTimeoutMs = 1500;   // an unresponsive member must not stall the web UI
constexpr int kOnceTimeoutMs = 10'000;  // timeout for key and range requests, which go to one member only

const ui::ApiResponse kNotFound{.status = 404, .json = R"({"error":"unknown API request"})"};
const ui::ApiResponse kDiagnosisOnly{
    .status = 403,
    .json = R"({"error":"a login without a quorum allows only the diagnosis: log in again when the quorum is back"})"};

/// True if a token from a login without a quorum is not enough for this request.
bool needs_cluster_token(const ui::ApiRequest& api_request) {
  constexpr std::string_view kShowUsersData[] = {"keys", "key", "znode", "top", "usage"};
  return api_request.is_change || std::ranges::contains(kShowUsersData, std::string_view(api_request.name));
}

/// The error without command-line advice. A node's refusal also lacks the node's address.
std::string reason_of(const Error& error) { return error.is_refusal() ? error.cause() : error.without_advice(); }

std::int64_t number_in(const ui::ApiRequest& api_request, std::string_view name) {
  return parse_number<std::int64_t>(api_request.parameter(name)).value_or(0);
}

ui::ApiResponse failure(const Error& error) {
  const bool needs_login = error.code == ErrorCode::login_required || error.code == ErrorCode::login_expired;
  return {.status = needs_login ? 401 : 503, .json = json::Object().text("error", reason_of(error)).done()};
}

/// Formats the members' responses with `as_json`. If every query failed, returns the first error, such as "permission
/// denied".
ui::ApiResponse from_members(const std::vector<NodeResponse>& responses,
                             std::string (*as_json)(const std::vector<NodeResponse>&)) {
  return best_view(responses) != nullptr ? ui::ApiResponse{.json = as_json(responses)}
                                         : failure(responses.front().view.error());
}

ui::ApiResponse respond_to_login(const ApiHandlerConfig& source, const ui::ApiRequest& api_request) {
  Result<ui::Credentials> credentials = log_in_visitor(source.endpoints, source.security, api_request);
  if (!credentials) {
    return {.status = 403, .json = json::Object().text("error", reason_of(credentials.error())).done()};
  }
  return {.json = "{}", .login = std::move(*credentials)};
}

ui::ApiResponse find_problems(ClusterClient& cluster) {
  const doctor::ClusterObservations observed = observe_cluster(cluster, cluster.query_all());
  const MembershipView* const view = best_view(observed.responses);
  if (view == nullptr) {
    return failure(observed.responses.front().view.error());
  }
  const doctor::ClusterDiagnosis diagnosis = doctor::diagnose_cluster(observed, kProductFindings);
  json::Object out;
  add_diagnosis(diagnosis, out);
  return {.json = out.text("leader", view->leader == 0 ? "" : view->label(view->leader))
                      .add("not_looked_at", json::texts(diagnosis.summary.gaps()))
                      .done()};
}

/// Fetches the load statistics of every member. The entry is null for a member that runs an older version.
ui::ApiResponse collect_load(ClusterClient& cluster) {
  const std::vector<NodeResponse> responses = cluster.query_all();
  if (best_view(responses) == nullptr) {
    return failure(responses.front().view.error());
  }
  const auto fetch = [&cluster](const NodeResponse* member) {
    const Result<std::string> sent =
        client::call_node(member->endpoint, service::kInspectMethod,
                          service::encode_operator_request(server::kLoadCall, ""), kQueryTimeoutMs, cluster.security());
    const Result<std::string> load = sent ? service::decode_operator_response(*sent) : sent;
    return json::Object().text("id", hex(member->view->node.id())).add("load", load.value_or("null")).done();
  };
  std::vector<std::shared_future<std::string>> members;
  for (const NodeResponse& response : responses) {
    if (response.view) {
      members.push_back(std::async(std::launch::async, fetch, &response).share());
    }
  }
  return {.json = json::Object().add("members", json::list(members, [](const auto& one) { return one.get(); })).done()};
}

/// Fetches the map of a key space's ranges. Responds with null if the member does not serve that key space.
ui::ApiResponse map_ranges(const std::string& endpoint, const client::Security& security,
                           const ui::ApiRequest& api_request) {
  const auto number = [&api_request](std::string_view name) {
    return parse_number(api_request.parameter(name)).value_or(0);
  };
  const ranges::MapQuery query{.first = number("first"), .count = number("count"), .columns = number("columns")};
  const ranges::KeySpaceKind kind =
      api_request.parameter("space") == ranges::label_of(ranges::KeySpaceKind::transactional)
          ? ranges::KeySpaceKind::transactional
          : ranges::KeySpaceKind::raw;
  const std::string request =
      service::encode_operator_request(ranges::call_name(kind, ranges::kMapCall), ranges::encode_call(query));
  const Result<std::string> sent =
      client::call_node(endpoint, service::kInspectMethod, request, kOnceTimeoutMs, security);
  const Result<std::string> map = sent ? service::decode_operator_response(*sent) : sent;
  if (!map && (map.error().code == ErrorCode::foreign || map.error().code == ErrorCode::unknown_service)) {
    return {.json = "null"};
  }
  return map ? ui::ApiResponse{.json = *map} : failure(map.error());
}

}  // namespace

client::Security ApiHandler::security_for(const ui::ApiRequest& api_request) const {
  client::Security security = source_.security;
  if (!api_request.token.empty() || (security.login == nullptr && !source_.certificate_counts)) {
    security.login = client::Login::forwarded(api_request.token, {api_request.remote, api_request.common_name},
                                              api_request.member_tokens);
  }
  return security;
}

/// Reports the features that `quorate ui serve` may offer. Only a member's built-in web UI can read znodes.
ui::ApiResponse ApiHandler::describe_features() const {
  const ui::ApiResponse member =
      query_member_api(first_endpoint(), source_.security, kQueryTimeoutMs, {.name = "page"});
  return {.json = json::Object()
                      .flag("writes", source_.may_write)
                      .flag("znodes", member.json.contains(R"("znodes":true)"))
                      .done()};
}

/// Fetches the consensus messages that each member has sent. The parameter `after` gives, for each member, the number
/// of the last message that the web UI has seen, as "ID:NUMBER,...".
ui::ApiResponse ApiHandler::collect_messages(const ui::ApiRequest& api_request) const {
  v1::DescribeRequest request;
  auto& seen = *request.mutable_seen_messages()->mutable_numbers();
  for (const std::string_view pair : split_items(api_request.parameter("after"))) {
    const char* const end = pair.data() + pair.size();
    std::uint64_t member = 0;
    const char* const colon = std::from_chars(pair.data(), end, member, 16).ptr;
    if (colon != end) {
      std::from_chars(colon + 1, end, seen[member]);
    }
  }
  ClusterClient cluster(source_.endpoints, security_for(api_request), kQueryTimeoutMs);
  return from_members(cluster.query_all(request), messages_as_json);
}

/// Handles the requests that modify the cluster. "put" and "delete" take the parameters `key`, `revision` and `value`,
/// with bytes in hexadecimal. "lead" transfers leadership to the parameter `member`.
ui::ApiResponse ApiHandler::change(const ui::ApiRequest& api_request) const {
  const client::Security security = security_for(api_request);
  if (api_request.name == "lead") {
    etcdserverpb::MoveLeaderRequest request;
    request.set_targetid(parse_number(api_request.parameter("member"), 16).value_or(0));
    ClusterClient cluster(source_.endpoints, security, kQueryTimeoutMs);
    // fetch_view() locates the leader, so that change() sends the request to it.
    if (const Result<MembershipView> view = cluster.fetch_view(); !view) {
      return failure(view.error());
    }
    const Result<std::string> moved = cluster.change("/etcdserverpb.Maintenance/MoveLeader", request);
    return moved ? ui::ApiResponse{.json = "{}"} : failure(moved.error());
  }
  if (api_request.name != "put" && api_request.name != "delete") {
    return kNotFound;
  }
  KeyChange wanted{.key = bytes_from_hex(api_request.parameter("key")), .revision = number_in(api_request, "revision")};
  if (api_request.name == "put") {
    wanted.value = bytes_from_hex(api_request.parameter("value"));
  }
  const ClusterClient cluster(source_.endpoints, security);
  const Result<bool> changed = change_key(first_endpoint(), cluster.security(), kOnceTimeoutMs, wanted);
  if (!changed) {
    return failure(changed.error());
  }
  return *changed
             ? ui::ApiResponse{.json = "{}"}
             : ui::ApiResponse{.status = 409,
                               .json = R"({"error":"this key was modified concurrently: reload it and try again"})"};
}

ui::ApiResponse ApiHandler::respond(const ui::ApiRequest& api_request) const {
  if (!api_request.member_tokens.empty() && needs_cluster_token(api_request)) {
    // A refusal of "top" is no failure of the page.
    return api_request.name == "top" ? ui::ApiResponse{.json = kDiagnosisOnly.json} : kDiagnosisOnly;
  }
  if (api_request.is_change) {
    return change(api_request);
  }
  if (api_request.name == "page") {
    return describe_features();
  }
  if (api_request.name == "znode") {
    return query_member_api(first_endpoint(), source_.security, kQueryTimeoutMs, api_request);
  }
  if (api_request.name == "messages") {
    return collect_messages(api_request);
  }
  ClusterClient cluster(source_.endpoints, security_for(api_request), kQueryTimeoutMs);
  if (api_request.name == "cluster") {
    const std::vector<NodeResponse> responses = cluster.query_all();
    if (lacks_member_token(api_request, responses)) {
      return {.status = 401, .json = R"({"error":"a member does not know this login"})"};
    }
    return from_members(responses, cluster_as_json);
  }
  if (api_request.name == "history") {
    v1::DescribeRequest request;
    request.set_history_since_ms(std::max<std::int64_t>(number_in(api_request, "since"), 1));
    request.mutable_seen_messages();  // only the report of the messages has the member's time
    return from_members(cluster.query_all(request), history_as_json);
  }
  if (api_request.name == "load") {
    return collect_load(cluster);
  }
  if (api_request.name == "top") {
    // Only root may see this part of the page, so a refusal is no failure of the page.
    const Result<std::string> top = top_as_json(cluster, api_request.parameter("sort"));
    return {.json = top ? *top : failure(top.error()).json};
  }
  if (api_request.name == "usage") {
    const Result<std::string> sizes = usage_as_json(cluster, api_request.parameter("service"),
                                                    api_request.parameter("prefix"), api_request.parameter("sort"));
    return sizes ? ui::ApiResponse{.json = *sizes} : failure(sizes.error());
  }
  if (api_request.name == "findings") {
    return find_problems(cluster);
  }
  if (api_request.name == "ranges") {
    return map_ranges(first_endpoint(), cluster.security(), api_request);
  }
  if (api_request.name == "login") {
    return respond_to_login(source_, api_request);
  }
  if (api_request.name == "keys" || api_request.name == "key") {
    KeyReader reader(first_endpoint(), cluster.security(), kOnceTimeoutMs);
    const Result<std::string> found =
        api_request.name == "keys"
            ? reader.list({.prefix = bytes_from_hex(api_request.parameter("prefix")),
                           .from = bytes_from_hex(api_request.parameter("from")),
                           .revision = number_in(api_request, "revision")})
            : reader.history(bytes_from_hex(api_request.parameter("key")), number_in(api_request, "revision"));
    return found ? ui::ApiResponse{.json = *found} : failure(found.error());
  }
  return kNotFound;
}

}  // namespace quorate
