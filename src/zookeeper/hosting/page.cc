#include "zookeeper/hosting/page.h"

#include <optional>
#include <string>

#include "codec/json.h"

namespace quorate::server {
namespace {

constexpr std::size_t kMostChildren = 100;
constexpr std::size_t kMostDataBytes = 16384;  // the rest is left out

std::string_view error_word(znode::ErrorCode error) {
  return error == znode::ErrorCode::ok ? "" : error == znode::ErrorCode::no_auth ? "no_auth" : "no_node";
}

}  // namespace

ui::Answer describe_znode(service::ZnodeService& tree, const ui::Question& question) {
  const std::optional<service::ZnodeNodeReport> node = tree.report_node(
      std::string(question.parameter("path")), std::string(question.parameter("after")), kMostChildren);
  if (!node) {
    return {.status = 503, .json = R"({"error":"this member is busy"})"};
  }
  const znode::Stat& stat = node->stat;
  return {.json =
              json::Object()
                  .text("error", error_word(node->error))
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

}  // namespace quorate::server
