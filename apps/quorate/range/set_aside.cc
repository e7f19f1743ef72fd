// `quorate range list-set-aside`, `read-set-aside` and `delete-set-aside`: the replicas that a node keeps because the
// cluster may lack their writes. Only that node knows them.

#include <cstdio>
#include <map>
#include <utility>

#include "base/size_text.h"
#include "base/text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "range/subcommands.h"
#include "ranges/admin/key_text.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

std::string printed_bytes(ByteView bytes, const Options& options) {
  return options.is_hex ? bytes_to_hex(bytes) : ranges::key_text(bytes);
}

Result<std::string> call_holder(RangeClient& client, const Options& options, std::string_view call, ByteView from) {
  const Result<const ranges::NodeTotals*> holder = client.find_node(options.node);
  QUORATE_TRY(holder);
  const ranges::SetAsideQuery query{(*holder)->node.id, ranges::RangeId(options.range), std::string(from)};
  Result<std::string> response;
  const auto attempt = [&]() -> Status {
    response = client.call_node(query.node, call, ranges::encode_call(query));
    return response ? Status() : std::unexpected(response.error());
  };
  QUORATE_TRY(client.repeat(attempt));
  return response;
}

/// The responses of the current key space, by node. Warns of each node that has not responded.
std::map<NodeId, ranges::SetAsideList> collect_set_aside(RangeClient& client) {
  std::map<NodeId, ranges::SetAsideList> lists;
  for (const std::string& response : client.query_all_members(ranges::kSetAsideCall)) {
    if (const std::optional<ranges::SetAsideList> list = ranges::decode_set_aside_list(response)) {
      lists[list->node] = *list;
    }
  }
  for (const ranges::NodeTotals& one : client.nodes().nodes) {
    if (!lists.contains(one.node.id)) {
      print_format(stderr, "%s has not responded\n", one.node.name.c_str());
    }
  }
  return lists;
}

}  // namespace

Status list_set_aside(RangeClient& client, const Options& options) {
  std::vector<std::string> lines;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    for (const auto& [node, list] : collect_set_aside(client)) {
      for (const ranges::RangeReport& replica : list.ranges) {
        const ranges::Descriptor& range = replica.descriptor;
        lines.push_back(options.is_json()
                            ? json::Object()
                                  .number("id", range.id.value())
                                  .text("node", client.name_of(node))
                                  .text("start", printed_bytes(range.start, options))
                                  .text("end", printed_bytes(range.end, options))
                                  .number("size_bytes", replica.size_bytes)
                                  .done()
                            : "range " + std::to_string(range.id.value()) + " on " + client.name_of(node) + ": " +
                                  interval_text(range) + ", about " + size_text(replica.size_bytes));
      }
    }
  }
  if (options.is_json()) {
    print_line("{\"replicas\":[" + join(lines, ",") + "]}");
  } else {
    print_line(lines.empty() ? "the nodes that have responded have set no replica aside" : join(lines, "\n"));
  }
  return {};
}

Status read_set_aside(RangeClient& client, const Options& options) {
  Buffer from;
  do {
    Result<std::string> response = call_holder(client, options, ranges::kReadSetAsideCall, from.view());
    QUORATE_TRY(response);
    const std::optional<ranges::Reply> page = ranges::decode_reply(Buffer::adopt(std::move(*response)));
    if (!page) {
      return fail(ErrorCode::invalid, "the member's response is malformed");
    }
    for (const ranges::Pair& pair : page->pairs) {
      const std::string key = printed_bytes(pair.key.view(), options);
      const std::string value = printed_bytes(pair.value.view(), options);
      print_line(options.is_json() ? json::Object().text("key", key).text("value", value).done() : key + " " + value);
    }
    from = page->next;
  } while (!from.empty());
  return {};
}

Status delete_set_aside(RangeClient& client, const Options& options) {
  QUORATE_TRY(call_holder(client, options, ranges::kDeleteSetAsideCall, ""));
  print_line(options.is_json()
                 ? json::Object().number("id", options.range).text("node", options.node).text("state", "deleted").done()
                 : options.node + " has deleted its replica of range " + std::to_string(options.range));
  return {};
}

}  // namespace quorate::range_cli
