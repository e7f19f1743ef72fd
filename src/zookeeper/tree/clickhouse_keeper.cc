#include "zookeeper/tree/clickhouse_keeper.h"

#include <vector>

namespace quorate::zookeeper::tree {
namespace {

/// The content of /keeper/feature_flags: a bit set that starts at the highest bit of the first byte. Supported:
/// filtered lists, multiRead, the checks, create if not exists, recursive deletion, persistent watches, create2,
/// deletion if exists, lists with data, recursive lists. Not advertised: watches inside multiRead, TTL nodes (they may
/// be disabled), the request size limit.
constexpr std::string_view kFeatures = "\xFB\xF0";

/// Lists the full paths of all descendants, breadth first. Skips unreadable nodes and their subtrees.
ReadResult list_recursive(const Tree& tree, NodeIndex node, std::uint32_t limit, const Caller& caller) {
  struct Found {
    NodeIndex node = kNoNode;
    std::size_t path_bytes = 0;
  };
  ReadResult result;
  std::vector<Found> found{{node, node == kRoot ? 0 : tree.nodes().path(node).size()}};
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < found.size() && found.size() <= limit; ++i) {
    const Found parent = found[i];
    for (NodeIndex child = tree.nodes().extra(parent.node).first_child; child != kNoNode && found.size() <= limit;
         child = tree.nodes().at(child).next) {
      ++result.visited;
      if (!tree.allows(caller, Permission::read, child)) {
        continue;
      }
      found.push_back({child, parent.path_bytes + 1 + tree.nodes().name(child).size()});
      bytes += found.back().path_bytes;
      if (bytes > kMaxReadBytes) {
        return {.error = ErrorCode::bad_arguments, .visited = result.visited};
      }
    }
  }
  JuteWriter out;
  out.count(found.size() - 1);
  for (std::size_t i = 1; i < found.size(); ++i) {
    out.string(tree.nodes().path(found[i].node));
  }
  result.body = out.take();
  return result;
}

}  // namespace

KeeperList KeeperList::read(Operation operation, JuteReader& in) {
  KeeperList list;
  if (operation == Operation::list_recursive) {
    list.limit = static_cast<std::uint32_t>(in.int32());
    return list;
  }
  list.filter = static_cast<Filter>(in.byte());
  if (operation == Operation::list_with_data) {
    list.with_stats = in.boolean();
    list.with_data = in.boolean();
  }
  return list;
}

ReadResult list_as_keeper(const Tree& tree, Operation operation, NodeIndex node, const KeeperList& list,
                          const Caller& caller) {
  if (operation == Operation::list_recursive) {
    return list_recursive(tree, node, list.limit, caller);
  }
  ReadResult result;
  JuteWriter out;
  const auto leave_gap = [&](Gap::Kind kind) {
    result.gaps.push_back({.kind = kind, .at = out.size(), .id = node, .first = tree.nodes().extra(node).first_child});
    if (list.filter != KeeperList::Filter::all) {
      result.gaps.back().is_ephemeral = list.filter == KeeperList::Filter::ephemeral;
    }
  };
  if (list.filter != KeeperList::Filter::all || list.with_stats || list.with_data) {
    leave_gap(Gap::Kind::check);
  }
  leave_gap(Gap::Kind::names);
  tree.stat(node).write(out);
  if (operation == Operation::list_with_data) {
    list.with_stats ? leave_gap(Gap::Kind::stats) : out.count(0);
    list.with_data ? leave_gap(Gap::Kind::child_data) : out.count(0);
  }
  result.body = out.take();
  return result;
}

std::optional<ByteView> keeper_node(ByteView path) {
  if (path == "/keeper/feature_flags") {
    return kFeatures;
  }
  return path == "/keeper/api_version" ? std::optional<ByteView>("3") : std::nullopt;
}

}  // namespace quorate::zookeeper::tree
