#include "zookeeper/service/watch_table.h"

#include <algorithm>

#include "base/injected_bug.h"
#include "zookeeper/tree/path.h"

namespace quorate::service {
namespace {

constexpr WatchKinds kStandard = WatchKind::data | WatchKind::children;
constexpr WatchKinds kRecursive = std::to_underlying(WatchKind::recursive);

std::size_t size_of_watch(ByteView path) {
  constexpr std::size_t kBesidePath = 100;  // bytes that the tables need for a watch, without its path
  return path.size() + kBesidePath;
}

ByteView above(ByteView path) {
  const ByteView parent = znode::parent_of(path);
  return parent.empty() ? ByteView("/") : parent;
}

}  // namespace

void WatchTable::add(Watcher watcher, ByteView path, WatchKind kind) {
  auto found = paths_.find(path);
  if (found == paths_.end()) {
    found = paths_.emplace(std::string(path), Watches()).first;
  }
  Watches& watches = found->second;
  auto place = std::ranges::lower_bound(watches, watcher, {}, &Watch::watcher);
  if (place == watches.end() || place->watcher != watcher) {
    place = watches.insert(place, {watcher, 0});
    Own& own = by_watcher_[watcher];
    own.paths.insert(&found->first);
    own.bytes += size_of_watch(path);
    bytes_ += size_of_watch(path);
    ++size_;
  }
  const auto before = static_cast<WatchKinds>(
      QUORATE_INJECTED_BUG(znode_standard_replaces_persistent) ? place->kinds & kStandard : place->kinds);
  place->kinds = static_cast<WatchKinds>(before | std::to_underlying(kind));
  recursive_ += kind == WatchKind::recursive && (before & kRecursive) == 0 ? 1 : 0;
}

WatchKinds WatchTable::find(Watcher watcher, ByteView path) const {
  const auto found = paths_.find(path);
  if (found == paths_.end()) {
    return 0;
  }
  const auto place = std::ranges::lower_bound(found->second, watcher, {}, &Watch::watcher);
  return place == found->second.end() || place->watcher != watcher ? WatchKinds{0} : place->kinds;
}

std::size_t WatchTable::bytes_of(Watcher watcher) const {
  const auto own = by_watcher_.find(watcher);
  return own == by_watcher_.end() ? 0 : own->second.bytes;
}

WatchKinds WatchTable::remove(Watcher watcher, ByteView path, WatchKinds kinds) {
  const auto found = paths_.find(path);
  const auto removed = static_cast<WatchKinds>(find(watcher, path) & kinds);
  if (removed == 0) {
    return 0;
  }
  const auto place = std::ranges::lower_bound(found->second, watcher, {}, &Watch::watcher);
  place->kinds = static_cast<WatchKinds>(place->kinds & ~removed);
  recursive_ -= (removed & kRecursive) != 0 ? 1 : 0;
  if (place->kinds == 0) {
    found->second.erase(place);
    forget(watcher, found->first);
  }
  if (found->second.empty()) {
    paths_.erase(found);
  }
  return removed;
}

void WatchTable::forget(Watcher watcher, const std::string& path) {
  --size_;
  const auto own = by_watcher_.find(watcher);
  own->second.paths.erase(&path);
  own->second.bytes -= size_of_watch(path);
  bytes_ -= size_of_watch(path);
  if (own->second.paths.empty()) {
    by_watcher_.erase(own);
  }
}

bool WatchTable::remove_some(Watcher watcher, std::size_t most) {
  constexpr WatchKinds kAll = 0xFF;
  for (auto own = by_watcher_.find(watcher); own != by_watcher_.end(); own = by_watcher_.find(watcher), --most) {
    if (most == 0) {
      return false;
    }
    remove(watcher, **own->second.paths.begin(), kAll);
  }
  return true;
}

void WatchTable::take(ByteView path, WatchKinds kinds, std::vector<Watcher>& watchers) {
  const auto found = paths_.find(path);
  if (found == paths_.end()) {
    return;
  }
  for (Watch& watch : found->second) {
    if ((watch.kinds & kinds) != 0) {
      watchers.push_back(watch.watcher);
      watch.kinds = static_cast<WatchKinds>(watch.kinds & ~(kinds & kStandard));
      if (watch.kinds == 0) {
        forget(watch.watcher, found->first);
      }
    }
  }
  std::erase_if(found->second, [](const Watch& watch) { return watch.kinds == 0; });
  if (found->second.empty()) {
    paths_.erase(found);
  }
}

void WatchTable::fire(const znode::Change& change, std::vector<Event>& events) {
  using Kind = znode::Change::Kind;
  if (paths_.empty() || change.kind == Kind::access_set) {
    return;
  }
  const auto tell = [&](std::vector<Watcher>& watchers, znode::EventType type, ByteView path, znode::AccessId access) {
    std::ranges::sort(watchers);
    if (!QUORATE_INJECTED_BUG(znode_event_for_each_watch)) {
      watchers.erase(std::ranges::unique(watchers).begin(), watchers.end());
    }
    for (const Watcher watcher : watchers) {
      events.push_back({watcher, type, path, access});
    }
  };
  const ByteView path = change.path;
  std::vector<Watcher> watchers;
  take(path, static_cast<WatchKinds>((WatchKind::data | WatchKind::persistent) | kRecursive), watchers);
  if (recursive_ > 0) {
    for (ByteView top = path; top != "/";) {
      top = above(top);
      take(top, kRecursive, watchers);
    }
  }
  if (change.kind == Kind::erased) {
    take(path, std::to_underlying(WatchKind::children), watchers);  // one event for both kinds of watches
  }
  const znode::EventType type = change.kind == Kind::created  ? znode::EventType::created
                                : change.kind == Kind::erased ? znode::EventType::deleted
                                                              : znode::EventType::data_changed;
  tell(watchers, type, path, change.access);
  if (change.kind != Kind::data_set) {
    watchers.clear();
    take(above(path), WatchKind::children | WatchKind::persistent, watchers);
    tell(watchers, znode::EventType::children_changed, above(path), change.parent_access);
  }
}

}  // namespace quorate::service
