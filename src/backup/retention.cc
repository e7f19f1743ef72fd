#include "backup/retention.h"

#include <algorithm>
#include <ranges>
#include <tuple>
#include <utility>

namespace quorate::backup {
namespace {

constexpr std::int64_t kHourMs = 3'600'000;
/// Another process may take a backup after we have read the clocks.
constexpr std::int64_t kFutureAfterMs = kHourMs / 6;
/// The loss of a parent costs all its children, and a bucket's lifecycle rule deletes it first.
constexpr std::int64_t kMaxParentAgeMs = 24 * kHourMs;

bool displaces_others(const Window& window) { return window.is_restorable() && !window.part.lacks_quorum; }

/// Only a key space that is read at one timestamp has incremental parts.
bool can_be_parent(const Part& part) { return part.has_timestamp() && part.parent.empty(); }

/// Judges the windows of one series, the newest first.
class Series {
 public:
  Series(const Retention& keep, Present now) : keep_(keep), period_begin_ms_(now.earliest_ms - keep.period_ms) {}

  /// None if the series does not need the window.
  std::optional<KeepReason> judge(const Window& window) {
    if (has_longer_log_than_later_part(window.part)) {
      counted_.clear();
      count_reason_ = KeepReason::before_rollback;
    }
    if (counted_.size() < keep_.count) {
      return count_reason_;
    }
    if (is_needed_for_period(window)) {
      return KeepReason::period;
    }
    return std::nullopt;
  }
  void count(const Part& part) { counted_.push_back(&part); }
  [[nodiscard]] bool is_empty() const { return counted_.empty(); }

 private:
  [[nodiscard]] bool has_longer_log_than_later_part(const Part& part) const {
    return !counted_.empty() && part.position.index > counted_.back()->position.index;
  }

  /// The log of a later backup may end earlier, if a second process took that backup.
  [[nodiscard]] bool is_needed_for_period(const Window& window) const {
    if (keep_.period_ms == 0 || counted_.empty()) {
      return false;
    }
    return counted_.back()->time_ms > period_begin_ms_ || window.end_ms > period_begin_ms_;
  }

  const Retention& keep_;
  const std::int64_t period_begin_ms_;
  std::vector<const Part*> counted_;
  KeepReason count_reason_ = KeepReason::count;
};

void keep_backup(RetentionPlan& plan, const std::string& backup, KeepReason reason) {
  KeepReason& given = plan.kept.try_emplace(backup, reason).first->second;
  given = std::min(given, reason);
}

void keep_series(RetentionPlan& plan, const Catalog& catalog, const Retention& keep, Present now) {
  std::map<std::tuple<std::string, std::string, bool>, Series> all;
  for (std::size_t index = catalog.windows.size(); index-- > 0;) {
    const Window& window = catalog.windows[index];
    const Part& part = window.part;
    if (!keep.applies_to(part)) {
      keep_backup(plan, part.backup, KeepReason::out_of_scope);
      continue;
    }
    Series& series = all.try_emplace({part.timeline, part.service, part.is_continuous}, keep, now).first->second;
    const std::optional<KeepReason> reason = series.judge(window);
    if (!reason) {
      continue;
    }
    if (now.is_future(part.time_ms)) {
      keep_backup(plan, part.backup, KeepReason::future);
    } else if (!displaces_others(window)) {
      keep_backup(plan, part.backup, KeepReason::uncounted);
    } else {
      keep_backup(plan, part.backup, *reason);
      plan.counted.push_back(index);
      if (series.is_empty()) {
        plan.newest.insert(index);
      }
      series.count(part);
    }
  }
}

void keep_parents(RetentionPlan& plan, const Catalog& catalog) {
  const bool has_unread_manifest = !catalog.check_access();
  for (const Window& window : catalog.windows) {
    const Part& part = window.part;
    if (has_unread_manifest && can_be_parent(part)) {
      keep_backup(plan, part.backup, KeepReason::possible_parent);
    }
    if (plan.kept.contains(part.backup) && catalog.find(part.parent, part.service) != nullptr) {
      keep_backup(plan, part.parent, KeepReason::parent);
    }
  }
}

}  // namespace

bool Retention::applies_to(const Part& part) const {
  const bool is_of_timeline = timeline.empty() || part.timeline == timeline;
  return is_of_timeline && part.is_continuous == is_continuous.value_or(part.is_continuous);
}

bool Present::is_future(std::int64_t time_ms) const { return time_ms > latest_ms + kFutureAfterMs; }

std::int64_t confirmed_time_ms(const Catalog& catalog, const Retention& keep) {
  const Part* newest = nullptr;
  for (const Window& window : std::views::reverse(catalog.windows)) {
    if (!keep.applies_to(window.part)) {
      continue;
    }
    if (newest == nullptr) {
      newest = &window.part;
    } else if (window.part.backup != newest->backup) {
      return std::min(newest->time_ms, window.part.time_ms + kHourMs);
    }
  }
  return newest == nullptr ? INT64_MAX : newest->time_ms;
}

std::string_view reason_text(KeepReason reason) {
  switch (reason) {
    case KeepReason::count: return "it is one of the newest intact backups of a service (--keep)";
    case KeepReason::period: return "it is needed to go back as far as --keep-for";
    case KeepReason::before_rollback: return "it has a longer log than a later backup, so disks or clocks went back";
    case KeepReason::current: return "it is this command's latest backup";
    case KeepReason::parent: return "a kept incremental backup needs it";
    case KeepReason::possible_parent: return "a backup with an unreadable manifest may need it";
    case KeepReason::future: return "its time is in the future, so it does not count";
    case KeepReason::uncounted: return "it is recent, but does not count: it is damaged, or was taken without a quorum";
    case KeepReason::out_of_scope: return "it belongs to another timeline or command";
  }
  std::unreachable();
}

RetentionPlan plan_retention(const Catalog& catalog, const Retention& keep, Present now) {
  RetentionPlan plan;
  keep_series(plan, catalog, keep, now);
  if (!keep.current.empty()) {
    keep_backup(plan, keep.current, KeepReason::current);
  }
  keep_parents(plan, catalog);
  for (const Window& window : catalog.windows) {
    if (!plan.kept.contains(window.part.backup)) {
      plan.expired.insert(window.part.backup);
    }
  }
  return plan;
}

const Part* choose_parent(const Catalog& catalog, const Part& next, std::int64_t period_ms) {
  const Window* const last = catalog.last_before(next);
  if (last == nullptr) {
    return nullptr;
  }
  const Window* const full = last->part.parent.empty() ? last : catalog.find(last->part.parent, next.service);
  if (full == nullptr || !can_be_parent(full->part)) {
    return nullptr;
  }
  const std::int64_t max_age_ms = period_ms == 0 ? kMaxParentAgeMs : std::min(period_ms, kMaxParentAgeMs);
  const bool is_recent = next.time_ms - full->part.time_ms < max_age_ms;
  const bool saves_space = last == full || 2 * last->part.bytes < full->part.bytes;
  return is_recent && saves_space ? &full->part : nullptr;
}

}  // namespace quorate::backup
