#pragma once
// The events that a client missed while it was disconnected. On reconnecting, it resends its watches with the last zxid
// that it saw.
//
// Pure; shared by read-write and read-only connections.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "zookeeper/service/watch_table.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper {

/// Processes a SetWatches request, or SetWatches2 if `has_persistent`. For each watch, calls `missed(event, path)` if
/// its event happened while the client was disconnected, and `watch(path, kind)` otherwise. Returns false if the
/// request is malformed.
template <class Missed, class Watch>
[[nodiscard]] bool restore_watches(const tree::Tree& tree, ByteView request, bool has_persistent, const Missed& missed,
                                   const Watch& watch) {
  using tree::EventType;
  tree::JuteReader in(request);
  const std::int64_t since = in.int64();
  const auto each = [&](WatchKind kind, const auto& event_at) {
    for (std::size_t left = in.count(sizeof(std::int32_t)); left > 0; --left) {
      const ByteView path = in.string();
      if (!in.ok()) {
        return;
      }
      if (const std::optional<EventType> event = event_at(tree.nodes().find(path))) {
        missed(*event, path);
      } else {
        watch(path, kind);
      }
    }
  };
  const auto nothing = [](tree::NodeIndex) { return std::optional<EventType>(); };
  each(WatchKind::data, [&](tree::NodeIndex node) -> std::optional<EventType> {
    if (node == tree::kNoNode) {
      return EventType::deleted;
    }
    const bool has_changed = tree.nodes().history(node).mzxid > since;
    return has_changed ? std::optional(EventType::data_changed) : std::nullopt;
  });
  each(WatchKind::data,
       [&](tree::NodeIndex node) { return node != tree::kNoNode ? std::optional(EventType::created) : std::nullopt; });
  each(WatchKind::children, [&](tree::NodeIndex node) -> std::optional<EventType> {
    if (node == tree::kNoNode) {
      return EventType::deleted;
    }
    const bool has_changed = tree.children(node).zxid > since;
    return has_changed ? std::optional(EventType::children_changed) : std::nullopt;
  });
  if (has_persistent) {
    each(WatchKind::persistent, nothing);
    each(WatchKind::recursive, nothing);
  }
  return in.ok();
}

}  // namespace quorate::zookeeper
