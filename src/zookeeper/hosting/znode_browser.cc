#include "zookeeper/hosting/znode_browser.h"

#include <optional>
#include <string>

#include "codec/json.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kMaxChildren = 100;
constexpr std::size_t kMaxDataBytes = 16384;  // longer data is truncated

std::string_view error_word(tree::ErrorCode error) {
  if (error == tree::ErrorCode::ok) {
    return "";
  }
  if (error == tree::ErrorCode::no_auth) {
    return "no_auth";
  }
  return "no_node";
}

}  // namespace

ui::ApiResponse describe_znode(ZnodeService& tree, const ui::ApiRequest& api_request) {
  const std::optional<ZnodeNodeReport> node = tree.report_node(
      std::string(api_request.parameter("path")), std::string(api_request.parameter("after")), kMaxChildren);
  if (!node) {
    return {.status = 503, .json = R"({"error":"this member is busy"})"};
  }
  const tree::Stat& stat = node->stat;
  return {.json =
              json::Object()
                  .text("error", error_word(node->error))
                  .text("data", bytes_to_hex(std::string_view(node->data).substr(0, kMaxDataBytes)))
                  .number("bytes", node->data.size())
                  .number("version", stat.version)
                  .number("created", stat.ctime_ms)
                  .number("modified", stat.mtime_ms)
                  .text("owner", stat.ephemeral_owner == 0 ? "" : hex(static_cast<std::uint64_t>(stat.ephemeral_owner)))
                  .number("child_count", stat.child_count)
                  .add("children", json::texts(node->children))
                  .done()};
}

}  // namespace quorate::zookeeper
