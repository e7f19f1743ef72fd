#include "zookeeper/service/watch_table.h"

#include <algorithm>

#include "zookeeper/tree/path.h"

namespace quorate::zookeeper {
namespace {

constexpr WatchKinds kStandard = WatchKind::data | WatchKind::children;
constexpr WatchKinds kRecursive = std::to_underlying(WatchKind::recursive);

/// The memory of a path: its hash node and bucket, and the blocks of its text and of its list.
std::size_t size_of_path(ByteView path) {
  constexpr std::size_t kBesideText = 112;
  constexpr std::size_t kBlockBytes = 16;  // a shorter text needs no block
  return kBesideText + (path.size() < kBlockBytes ? 0 : path.size() + kBlockBytes);
}

ByteView above(ByteView path) {
  const ByteView parent = tree::parent_of(path);
  return parent.empty() ? ByteView("/") : parent;
}

}  // namespace

void WatchTable::add(Watcher watcher, ByteView path, WatchKind kind) {
  auto found = paths_.find(path);
  if (found == paths_.end()) {
    found = paths_.emplace(std::string(path), Watches()).first;
  }
  std::vector<Watch>& watches = found->second.list;
  auto it = std::ranges::lower_bound(watches, watcher, {}, &Watch::watcher);
  if (it == watches.end() || it->watcher != watcher) {
    uncharge(*found);
    it = watches.insert(it, {watcher, 0});
    by_watcher_[watcher].paths.insert(&found->first);
    charge(*found);
    ++size_;
  }
  set_kinds(found->second, *it, static_cast<WatchKinds>(it->kinds | std::to_underlying(kind)));
}

void WatchTable::set_kinds(Watches& watches, Watch& watch, WatchKinds kinds) {
  const WatchKinds before = std::exchange(watch.kinds, kinds);
  recursive_ += (kinds & kRecursive) != 0 ? 1 : 0;
  recursive_ -= (before & kRecursive) != 0 ? 1 : 0;
  if (watches_data(kinds) == watches_data(before)) {
    return;
  }
  Own& own = by_watcher_.at(watch.watcher);
  if (watches_data(kinds)) {
    ++data_watches_.watches;
    data_watches_.paths += watches.data_watches++ == 0 ? 1 : 0;
    data_watches_.connections += own.data_watches++ == 0 ? 1 : 0;
  } else {
    --data_watches_.watches;
    data_watches_.paths -= --watches.data_watches == 0 ? 1 : 0;
    data_watches_.connections -= --own.data_watches == 0 ? 1 : 0;
  }
}

WatchKinds WatchTable::find(Watcher watcher, ByteView path) const {
  const auto found = paths_.find(path);
  if (found == paths_.end()) {
    return 0;
  }
  const auto it = std::ranges::lower_bound(found->second.list, watcher, {}, &Watch::watcher);
  return it == found->second.list.end() || it->watcher != watcher ? WatchKinds{0} : it->kinds;
}

std::vector<std::pair<ByteView, std::size_t>> WatchTable::sample(Watcher watcher, std::size_t max) const {
  std::vector<std::pair<ByteView, std::size_t>> samples;
  if (const auto own = by_watcher_.find(watcher); own != by_watcher_.end()) {
    const std::size_t count = own->second.paths.size();
    const std::size_t stride = 1 + count / max;
    auto path = own->second.paths.begin();
    for (std::size_t i = 0; i < count; i += stride) {
      samples.emplace_back(**path++, std::min(stride, count - i));
    }
  }
  return samples;
}

std::size_t WatchTable::bytes_of(Watcher watcher) const {
  const auto own = by_watcher_.find(watcher);
  if (own == by_watcher_.end()) {
    return 0;
  }
  constexpr std::size_t kWatchBytes = 52;  // a node of Own::paths, and a Watch in a list that has spare capacity
  const auto& paths = own->second.paths;
  return paths.size() * kWatchBytes + paths.bucket_count() * sizeof(void*) + own->second.path_bytes;
}

void WatchTable::uncharge(const Paths::value_type& path) {
  if (!path.second.list.empty()) {
    by_watcher_.at(path.second.list.front().watcher).path_bytes -= size_of_path(path.first);
  }
}

void WatchTable::charge(const Paths::value_type& path) {
  if (!path.second.list.empty()) {
    by_watcher_.at(path.second.list.front().watcher).path_bytes += size_of_path(path.first);
  }
}

WatchKinds WatchTable::remove(Watcher watcher, ByteView path, WatchKinds kinds) {
  const auto found = paths_.find(path);
  const auto removed = static_cast<WatchKinds>(find(watcher, path) & kinds);
  if (removed == 0) {
    return 0;
  }
  const auto it = std::ranges::lower_bound(found->second.list, watcher, {}, &Watch::watcher);
  set_kinds(found->second, *it, static_cast<WatchKinds>(it->kinds & ~removed));
  if (it->kinds == 0) {
    uncharge(*found);
    found->second.list.erase(it);
    forget(watcher, found->first);
    charge(*found);
  }
  if (found->second.list.empty()) {
    paths_.erase(found);
  }
  return removed;
}

void WatchTable::forget(Watcher watcher, const std::string& path) {
  --size_;
  const auto own = by_watcher_.find(watcher);
  own->second.paths.erase(&path);
  if (own->second.paths.empty()) {
    by_watcher_.erase(own);
  }
}

bool WatchTable::remove_some(Watcher watcher, std::size_t max) {
  constexpr WatchKinds kAll = 0xFF;
  for (auto own = by_watcher_.find(watcher); own != by_watcher_.end(); own = by_watcher_.find(watcher), --max) {
    if (max == 0) {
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
  uncharge(*found);
  for (Watch& watch : found->second.list) {
    if ((watch.kinds & kinds) != 0) {
      watchers.push_back(watch.watcher);
      set_kinds(found->second, watch, static_cast<WatchKinds>(watch.kinds & ~(kinds & kStandard)));
      if (watch.kinds == 0) {
        forget(watch.watcher, found->first);
      }
    }
  }
  std::erase_if(found->second.list, [](const Watch& watch) { return watch.kinds == 0; });
  charge(*found);
  if (found->second.list.empty()) {
    paths_.erase(found);
  }
}

void WatchTable::fire(const tree::Change& change, std::vector<Event>& events) {
  using Kind = tree::Change::Kind;
  if (paths_.empty() || change.kind == Kind::acl_set) {
    return;
  }
  const auto notify = [&](std::vector<Watcher>& watchers, tree::EventType type, ByteView path, tree::AclId acl) {
    std::ranges::sort(watchers);
    watchers.erase(std::ranges::unique(watchers).begin(), watchers.end());
    for (const Watcher watcher : watchers) {
      events.push_back({watcher, type, path, acl});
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
  tree::EventType type = tree::EventType::data_changed;
  if (change.kind == Kind::created) {
    type = tree::EventType::created;
  } else if (change.kind == Kind::erased) {
    type = tree::EventType::deleted;
  }
  notify(watchers, type, path, change.acl);
  if (change.kind != Kind::data_set) {
    watchers.clear();
    take(above(path), WatchKind::children | WatchKind::persistent, watchers);
    notify(watchers, tree::EventType::children_changed, above(path), change.parent_acl);
  }
}

}  // namespace quorate::zookeeper
