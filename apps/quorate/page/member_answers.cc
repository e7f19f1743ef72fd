#include "page/member_answers.h"

#include <string_view>
#include <vector>

#include "base/text.h"
#include "cluster/http_get.h"
#include "cluster/membership_view.h"
#include "codec/json.h"

namespace quorate {
namespace {

constexpr std::size_t kMostDataBytes = 16384;  // the rest is left out

std::string percent_encoded(std::string_view text) {
  std::string encoded;
  for (const std::string digits = bytes_to_hex(text); const char digit : digits) {
    encoded += encoded.size() % 3 == 0 ? "%" : "";
    encoded += digit;
  }
  return encoded;
}

std::string_view name_of(znode::ErrorCode error) {
  return error == znode::ErrorCode::ok ? "" : error == znode::ErrorCode::no_auth ? "no_auth" : "no_node";
}

ui::Answer describe_znode(const server::MemberView& member, const ui::Question& question) {
  const std::optional<service::ZnodeNodeReport> node =
      member.read_znode(std::string(question.parameter("path")), std::string(question.parameter("after")));
  if (!node) {
    return {.status = 503, .json = R"({"error":"this member is busy"})"};
  }
  const znode::Stat& stat = node->stat;
  return {.json =
              json::Object()
                  .text("error", name_of(node->error))
                  .text("data", bytes_to_hex(std::string_view(node->data).substr(0, kMostDataBytes)))
                  .number("bytes", node->data.size())
                  .number("version", stat.version)
                  .number("created", stat.created_ms)
                  .number("modified", stat.modified_ms)
                  .text("owner", stat.ephemeral_owner == 0 ? "" : hex(static_cast<std::uint64_t>(stat.ephemeral_owner)))
                  .number("child_count", stat.child_count)
                  .add("children", json::texts(node->children))
                  .done()};
}

}  // namespace

std::optional<ui::Answer> answer_of_member(const server::MemberView& member, const ui::Question& question) {
  if (question.is_change) {
    return std::nullopt;
  }
  if (question.name == "page") {
    return ui::Answer{
        .json = json::Object().flag("writes", member.may_write).flag("znodes", member.read_znode != nullptr).done()};
  }
  if (question.name == "znode") {
    return member.read_znode != nullptr
               ? describe_znode(member, question)
               : ui::Answer{
                     .status = 404,
                     .json =
                         R"({"error":"this page cannot show ZooKeeper's nodes: the member has no --zookeeper-listen, or its clients must log in"})"};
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
