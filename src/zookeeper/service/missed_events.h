#pragma once
// The events that a client missed while it was disconnected. On reconnecting, it resends its watches with the last zxid
// that it saw.
//
// Pure; shared by read-write and read-only connections.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "base/bytes.h"
#include "base/time.h"
#include "zookeeper/service/watch_table.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper {

/// Processes a SetWatches request, or SetWatches2 if `has_persistent`. For each watch, calls `missed(event, path)` if
/// its event happened while the client was disconnected, and `watch(path, kind)` otherwise. Returns false if the
/// request is malformed.
///
/// As with other events, the caller must be allowed to read the znode (CVE-2026-59739). Otherwise it keeps its watch,
/// so that it cannot tell whether the znode has changed. A deleted znode has no ACL, and `exists` shows its absence
/// too.
template <class Missed, class Watch>
[[nodiscard]] bool restore_watches(const tree::Tree& tree, const tree::Caller& caller, ByteView request,
                                   bool has_persistent, const Missed& missed, const Watch& watch) {
  using tree::EventType;
  tree::JuteReader in(request);
  const std::int64_t since = in.int64();
  const auto each = [&](WatchKind kind, const auto& event_at) {
    for (std::size_t left = in.count(sizeof(std::int32_t)); left > 0; --left) {
      const ByteView path = in.string();
      if (!in.ok()) {
        return;
      }
      const tree::NodeIndex node = tree.nodes().find(path);
      const std::optional<EventType> event = event_at(node);
      if (event && (node == tree::kNoNode || tree.allows(caller, tree::Permission::read, node))) {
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

/// Ends the reconnects of a client whose watches do not fit. Clients ignore an error of setWatches, so the server can
/// only close the connection, and each reconnect renews the session. If that goes on for a session timeout, the server
/// bars the session for a while. Unless another server has room, it expires, which every client notices.
class RefusedRestores {
 public:
  void add(std::int64_t session, Duration timeout, Instant now) {
    Series& series = by_session_[session];
    if (series.refusals == 0 || now >= series.ends) {
      series = {.began = now};
    }
    series.ends = now + kTimeoutsToForget * timeout;
    series.is_barred = ++series.refusals >= kMinRefusals && now - series.began >= timeout;
  }
  [[nodiscard]] bool is_barred(std::int64_t session, Instant now) const {
    const auto found = by_session_.find(session);
    return found != by_session_.end() && found->second.is_barred && now < found->second.ends;
  }
  void forget(std::int64_t session) { by_session_.erase(session); }
  void clear() { by_session_.clear(); }

 private:
  static constexpr int kMinRefusals = 3;
  /// Long enough for the other servers to bar the session too, and for it to expire.
  static constexpr int kTimeoutsToForget = 4;

  struct Series {
    Instant began{};
    Instant ends{};
    int refusals = 0;
    bool is_barred = false;
  };

  std::map<std::int64_t, Series> by_session_;
};

}  // namespace quorate::zookeeper
