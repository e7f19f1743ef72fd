#include "zookeeper/service/tree_reports.h"

#include <algorithm>
#include <utility>

#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/read.h"

namespace quorate::zookeeper {
namespace {

/// Calls `visit(index, entries)` for the next indexes below `end`, until the slice is full.
template <class Visit>
ZnodeListSlice next_slice(ZnodeListCursor& cursor, std::size_t end, const Visit& visit) {
  constexpr std::size_t kSliceBytes = 256U << 10;
  constexpr std::size_t kIndexBytes = 8;  // the cost of visiting one index, as an equivalent number of copied bytes
  constexpr std::size_t kEntryBytes = 128;
  ZnodeListSlice slice{.is_first = cursor.next == 0};
  std::size_t counted = 0;
  for (std::size_t work = 0; cursor.next < end && work < kSliceBytes; work += kIndexBytes) {
    visit(cursor.next++, slice.entries);
    for (; counted < slice.entries.size(); ++counted) {
      work += kEntryBytes + slice.entries[counted].path.size();
    }
  }
  slice.is_last = cursor.next >= end;
  return slice;
}

/// The first `max` child names after `after`, sorted. A node may have a million children, so they are not all copied.
std::vector<std::string> first_children(const tree::Tree& tree, tree::NodeIndex node, ByteView after, std::size_t max) {
  std::vector<ByteView> names;
  const auto keep_first = [&names, max] {
    std::ranges::sort(names);
    names.resize(std::min(names.size(), max));
  };
  for (tree::NodeIndex child = tree.nodes().extra(node).first_child; child != tree::kNoNode;
       child = tree.nodes().at(child).next) {
    if (const ByteView name = tree.nodes().name(child); name > after) {
      names.push_back(name);
    }
    if (names.size() >= 16 * max) {
      keep_first();
    }
  }
  keep_first();
  return {names.begin(), names.end()};
}

}  // namespace

ZnodeListSlice list_watches(const WatchTable& watches, const ConnectionTable& table, ZnodeListCursor& cursor) {
  if (cursor.table_size != watches.buckets()) {
    cursor = {.next = 0, .table_size = watches.buckets()};
  }
  return next_slice(cursor, cursor.table_size, [&](std::size_t bucket, std::vector<ZnodePathReport>& entries) {
    watches.for_each_in(bucket, [&](WatchTable::Watcher watcher, const std::string& path, WatchKinds kinds) {
      // Null if the connection has closed; see WatchRemoval.
      const ClientConnection* const connection = table.find(watcher);
      if (connection != nullptr && watches_data(kinds)) {
        entries.push_back({connection->session(), path});
      }
    });
  });
}

/// Iterates by node index, because indexes are stable, whereas the per-session lists may change between slices.
ZnodeListSlice list_ephemerals(const tree::NodeTable& nodes, ZnodeListCursor& cursor) {
  return next_slice(cursor, nodes.end_index(), [&nodes](std::size_t index, std::vector<ZnodePathReport>& entries) {
    const auto node = static_cast<tree::NodeIndex>(index);
    const std::int64_t owner = node == tree::kNoNode || nodes.at(node).extra == 0 ? 0 : nodes.extra(node).owner;
    if (tree::Tree::is_session(owner)) {
      entries.push_back({owner, nodes.path(node)});
    }
  });
}

ZnodeNodeReport report_node(const tree::Tree& tree, bool skips_acl, ByteView path, ByteView after, std::size_t max) {
  tree::JuteWriter query;
  query.string(path);
  query.boolean(false);  // no watch
  const std::string nobody = tree::Caller::encode({});
  const tree::ReadResult found =
      execute_read(tree, tree::Operation::exists, query.view(), tree::Caller(nobody, skips_acl), 0);
  if (found.error != tree::ErrorCode::ok) {
    return ZnodeNodeReport{.error = found.error};
  }
  const tree::NodeIndex node = tree.nodes().find(path);
  return ZnodeNodeReport{.stat = tree.stat(node),
                         .data = std::string(tree.nodes().data(node).value_or(ByteView())),
                         .children = first_children(tree, node, after, max)};
}

}  // namespace quorate::zookeeper
