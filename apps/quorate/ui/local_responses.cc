#include "ui/local_responses.h"

#include <vector>

#include "base/text.h"
#include "codec/json.h"
#include "doctor/membership_view.h"
#include "net/client/http/http_client.h"

namespace quorate {

std::optional<ui::ApiResponse> local_response(const server::MemberView& member, const ui::ApiRequest& api_request) {
  if (api_request.is_change) {
    return std::nullopt;
  }
  if (api_request.name == "page") {
    const bool is_diagnosis_only = !api_request.member_tokens.empty();
    return ui::ApiResponse{.json = json::Object()
                                       .flag("writes", member.may_write && !is_diagnosis_only)
                                       .flag("znodes", member.parts.contains("znode") && !is_diagnosis_only)
                                       .done()};
  }
  if (const auto part = member.parts.find(api_request.name); part != member.parts.end()) {
    return part->second(api_request);
  }
  if (api_request.name == "znode") {
    const std::string reason =
        "cannot show znodes: the member has no --zookeeper-listen, or it requires ZooKeeper clients to authenticate";
    return ui::ApiResponse{.status = 404, .json = json::Object().text("error", reason).done()};
  }
  return std::nullopt;
}

ui::ApiResponse query_member_api(const std::string& endpoint, const client::Security& security, int timeout_ms,
                                 const ui::ApiRequest& api_request) {
  std::string path = "/ui/data/" + api_request.name;
  for (const auto& [name, value] : api_request.parameters) {
    path += (path.contains('?') ? "&" : "?") + name + "=" + client::percent_encoded(value);
  }
  const std::string token =
      api_request.token.empty() && security.login != nullptr ? security.login->token() : api_request.token;
  std::vector<std::string> headers{"X-Quorate-Page: 1"};
  if (!token.empty()) {
    headers.push_back("Authorization: Bearer " + token);
  }
  const Result<client::Endpoint> member = client::Endpoint::parse(endpoint, security);
  const std::optional<client::HttpResult> response =
      member ? client::http_get(*member, path, timeout_ms, headers) : std::nullopt;
  if (response && response->status == 200) {
    return {.json = response->body};
  }
  if (response && response->status == 403) {
    return {.status = 403, .json = json::Object().text("error", response->body).done()};
  }
  return {.status = 503, .json = R"({"error":"this member does not serve the web UI"})"};
}

}  // namespace quorate
