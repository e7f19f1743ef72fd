#include "backup/restore/comparison.h"

namespace quorate::backup {

Status Comparison::load(const Catalog& catalog, const RestorePoint& first, const std::optional<RestorePoint>& last) {
  QUORATE_TRY(load(before_, catalog, first));
  return last ? load_writes(catalog, first, *last) : Status();
}

Status Comparison::for_each(const Visit& visit) {
  for (const std::string& key : undo_order(before_.keys, after_.keys)) {
    const Result<MaybeItem> before = before_.read(key);
    QUORATE_TRY(before);
    const Result<MaybeItem> after = after_.read(key);
    QUORATE_TRY(after);
    if (!have_same_content(*before, *after)) {
      QUORATE_TRY(visit({key, *before, *after}, writes_[key]));
    }
  }
  return {};
}

PastState& Comparison::begin(Side& side) { return side.past.emplace(store_, service_, GroupId(++groups_), records_); }

Status Comparison::load(Side& side, const Catalog& catalog, const RestorePoint& point) {
  if (!side.past) {
    begin(side);
  }
  QUORATE_TRY(side.past->go_to(catalog, point));
  Result<std::vector<std::string>> keys = side.past->state->list(prefix_);
  QUORATE_TRY(keys);
  side.keys = std::move(*keys);
  return {};
}

/// Replays the logs between the two points, to see who wrote what. After a gap, only later writes are known.
Status Comparison::load_writes(const Catalog& catalog, const RestorePoint& first, const RestorePoint& last) {
  const Part& goal = last.window->part;
  QUORATE_TRY(watch_from(catalog, first));
  for (const Window& window : catalog.windows) {
    const Part& part = window.part;
    if (part.service == goal.service && window.end_ms >= first.time_ms &&
        part.position.index <= after_.past->replay.position().index) {
      QUORATE_TRY(after_.past->go_to(catalog, {&window, goal.position.index, last.time_ms}));
    }
  }
  if (first.window != last.window && !after_.past->replay.position().matches(goal.position)) {
    QUORATE_TRY(watch_from(catalog, RestorePoint::start_of(*last.window)));
  }
  return load(after_, catalog, last);
}

Status Comparison::watch_from(const Catalog& catalog, const RestorePoint& point) {
  writes_.clear();
  PastState& past = begin(after_);
  QUORATE_TRY(past.go_to(catalog, point));
  past.state->on_change = [this, &past](ByteView key) {
    if (key.starts_with(prefix_)) {
      writes_[std::string(key)] = {past.replay.time_ms(), past.replay.author()};
    }
  };
  return {};
}

}  // namespace quorate::backup
