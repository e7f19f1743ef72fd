// Reports of the service for operators: four-letter words, the admin server, metrics and the cluster's page.

#include <algorithm>
#include <utility>

#include "zookeeper/service/group_znode_service.h"
#include "zookeeper/tree/jute.h"

namespace quorate::service {

ZnodeStats GroupZnodeService::stats() const {
  ZnodeStats stats{.zxid = store_.zxid(),
                   .nodes = store_.tree().nodes().size() + 1,  // ZooKeeper counts the root twice
                   .ephemerals = store_.tree().ephemerals(),
                   .sessions = store_.sessions().size(),
                   .data_bytes = store_.tree().nodes().data_bytes(),
                   .connections = sessions_.size(),
                   .watches = watches_.size(),
                   .watched_paths = watches_.paths(),
                   .is_leader = parts_.leadership.is_leader(),
                   .has_leader = parts_.leadership.has_leader(),
                   .is_serving = is_serving(),
                   .is_read_only = is_read_only(),
                   .lacks_votes = lacks_votes()};
  stats.proposals = proposals_;
  stats.proposed = proposed_;
  stats.expired_sessions = parts_.stats.expired;
  stats.sent_snapshots = parts_.stats.sent_snapshots;
  stats.watchers = watchers_;
  stats.saved = saved_;
  if (parts_.replica != nullptr) {
    stats.leadership = leadership_record_.stats(parts_.replica->committed(), now());
    stats.leadership.commits += additional_commits_;
  }
  for (const auto& [number, connection] : connections_) {
    stats.pending += connection->pending();
  }
  return stats;
}

std::vector<ZnodeSessionReport> GroupZnodeService::report_sessions() const {
  std::vector<ZnodeSessionReport> reports;
  reports.reserve(store_.sessions().size());
  for (const auto& [id, session] : store_.sessions()) {
    reports.push_back({.id = id, .timeout_ms = session.timeout_ms, .remaining = engine_.expiry().remaining(id)});
  }
  return reports;
}

namespace {

/// Calls `visit(index, entries)` for the next indexes below `end`, until the slice is full.
template <class Visit>
ZnodeListSlice next_slice(ZnodeListPlace& place, std::size_t end, const Visit& visit) {
  constexpr std::size_t kSliceBytes = 256U << 10;
  constexpr std::size_t kIndexBytes = 8;  // to look at an index takes as long as to copy so many
  constexpr std::size_t kEntryBytes = 128;
  ZnodeListSlice slice{.is_first = place.next == 0};
  std::size_t counted = 0;
  for (std::size_t work = 0; place.next < end && work < kSliceBytes; work += kIndexBytes) {
    visit(place.next++, slice.entries);
    for (; counted < slice.entries.size(); ++counted) {
      work += kEntryBytes + slice.entries[counted].path.size();
    }
  }
  slice.is_last = place.next >= end;
  return slice;
}

}  // namespace

ZnodeListSlice GroupZnodeService::list_watches(ZnodeListPlace& place) const {
  if (place.table_size != watches_.buckets()) {
    place = {.next = 0, .table_size = watches_.buckets()};
  }
  return next_slice(place, place.table_size, [this](std::size_t bucket, std::vector<ZnodePathReport>& entries) {
    watches_.for_each_in(bucket, [&](WatchTable::Watcher watcher, const std::string& path, WatchKinds kinds) {
      if (kinds != std::to_underlying(WatchKind::children)) {
        entries.push_back({connections_.at(watcher)->session(), path});
      }
    });
  });
}

/// By the indexes of nodes, which stay while the lists of the sessions change.
ZnodeListSlice GroupZnodeService::list_ephemerals(ZnodeListPlace& place) const {
  const znode::NodeTable& nodes = store_.tree().nodes();
  return next_slice(place, nodes.end_index(), [&nodes](std::size_t index, std::vector<ZnodePathReport>& entries) {
    const auto node = static_cast<znode::NodeIndex>(index);
    const std::int64_t owner = node == znode::kNoNode || nodes.at(node).extra == 0 ? 0 : nodes.extra(node).owner;
    if (znode::Tree::is_session(owner)) {
      entries.push_back({owner, nodes.path(node)});
    }
  });
}

std::map<std::string, QuotaReport> GroupZnodeService::report_quotas() const {
  return store_.is_readable() ? service::report_quotas(store_.tree()) : std::map<std::string, QuotaReport>();
}

namespace {

/// The first names that follow `after`, sorted. A node may have a million children, so they are not all copied.
std::vector<std::string> first_children(const znode::Tree& tree, znode::NodeIndex node, ByteView after,
                                        std::size_t most) {
  std::vector<ByteView> names;
  const auto keep_first = [&names, most] {
    std::ranges::sort(names);
    names.resize(std::min(names.size(), most));
  };
  for (znode::NodeIndex child = tree.nodes().extra(node).first_child; child != znode::kNoNode;
       child = tree.nodes().at(child).next) {
    if (const ByteView name = tree.nodes().name(child); name > after) {
      names.push_back(name);
    }
    if (names.size() >= 16 * most) {
      keep_first();
    }
  }
  keep_first();
  return {names.begin(), names.end()};
}

}  // namespace

std::optional<ZnodeNodeReport> GroupZnodeService::report_node(ByteView path, ByteView after, std::size_t most) const {
  if (!store_.is_readable()) {
    return std::nullopt;
  }
  codec::JuteWriter question;
  question.string(path);
  question.boolean(false);  // no watch
  const std::string nobody = znode::Caller::encode({});
  const znode::ReadResult found = execute_read(store_.tree(), znode::Operation::exists, question.view(),
                                               znode::Caller(nobody, config_.skips_acl), 0);
  if (found.error != znode::ErrorCode::ok) {
    return ZnodeNodeReport{.error = found.error};
  }
  const znode::Tree& tree = store_.tree();
  const znode::NodeIndex node = tree.nodes().find(path);
  return ZnodeNodeReport{.stat = tree.stat(node),
                         .data = std::string(tree.nodes().data(node).value_or(ByteView())),
                         .children = first_children(tree, node, after, most)};
}

}  // namespace quorate::service
