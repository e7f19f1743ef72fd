#include "page/member_answers.h"

#include <string_view>
#include <vector>

#include "base/text.h"
#include "cluster/http_get.h"
#include "cluster/membership_view.h"
#include "codec/json.h"

namespace quorate {
namespace {

std::string percent_encoded(std::string_view text) {
  std::string encoded;
  for (const std::string digits = bytes_to_hex(text); const char digit : digits) {
    encoded += encoded.size() % 3 == 0 ? "%" : "";
    encoded += digit;
  }
  return encoded;
}

}  // namespace

std::optional<ui::Answer> answer_of_member(const server::MemberView& member, const ui::Question& question) {
  if (question.is_change) {
    return std::nullopt;
  }
  if (question.name == "page") {
    return ui::Answer{
        .json = json::Object().flag("writes", member.may_write).flag("znodes", member.parts.contains("znode")).done()};
  }
  if (const auto part = member.parts.find(question.name); part != member.parts.end()) {
    return part->second(question);
  }
  if (question.name == "znode") {
    const std::string why =
        "this page cannot show ZooKeeper's nodes: the member has no --zookeeper-listen, or its clients must log in";
    return ui::Answer{.status = 404, .json = json::Object().text("error", why).done()};
  }
  return std::nullopt;
}

ui::Answer ask_page_of_member(const std::string& endpoint, const client::Security& security, int timeout_ms,
                              const ui::Question& question) {
  std::string path = "/ui/data/" + question.name;
  for (const auto& [name, value] : question.parameters) {
    path += (path.contains('?') ? "&" : "?") + name + "=" + percent_encoded(value);
  }
  const std::string token =
      question.token.empty() && security.login != nullptr ? security.login->token() : question.token;
  const std::string headers =
      "X-Quorate-Page: 1\r\n" + (token.empty() ? "" : "Authorization: Bearer " + token + "\r\n");
  const Result<client::Endpoint> member = client::Endpoint::parse(endpoint, security);
  const std::optional<HttpAnswer> answer = member ? http_get(*member, path, timeout_ms, headers) : std::nullopt;
  if (answer && answer->status == 200) {
    return {.json = answer->body};
  }
  if (answer && answer->status == 403) {
    return {.status = 403, .json = json::Object().text("error", answer->body).done()};
  }
  return {.status = 503, .json = R"({"error":"this member shows no page"})"};
}

}  // namespace quorate
