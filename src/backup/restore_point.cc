#include "backup/restore_point.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <ranges>

#include "base/text.h"
#include "base/utc_text.h"

namespace quorate::backup {
namespace {

auto newest_first(const Catalog& catalog, const std::string& service) {
  return std::views::reverse(catalog.windows) |
         std::views::filter([&service](const Window& one) { return one.part.service == service; });
}

/// One way to resolve an ambiguous target.
struct Choice {
  std::string flags;
  std::string has;
  std::string lacks;
};

std::unexpected<Error> ambiguous(const std::string& reason, const std::vector<Choice>& choices) {
  const auto line = [](const Choice& one) {
    return "\n  " + one.flags + "\n    has " + one.has + "; lacks " + one.lacks;
  };
  return fail(ErrorCode::invalid, reason + ". The choices are:" + join(choices, "", line));
}

/// The flags that select `point`.
std::string flags_of(const Catalog& catalog, const RestorePoint& point) {
  const Window& window = *point.window;
  const bool is_snapshot = point.index == window.part.position.index && point.time_ms == window.part.time_ms;
  if (catalog.advises_since) {
    return is_snapshot ? window.part.backup : precise_utc_text(point.time_ms);
  }
  const bool is_end = point.index == window.end() && point.time_ms == window.end_ms;
  return "--backup " + window.part.backup + (is_end ? " --to-end" : " --to-time " + precise_utc_text(point.time_ms));
}

/// Compares points whose indexes and times disagree about their order. The repository cannot tell why. If a clock
/// went back, the longest log has everything. If disks went back, the newest backup has writes that the others lack.
std::vector<Choice> compare(const Catalog& catalog, const std::vector<RestorePoint>& points) {
  const RestorePoint& longest = *std::ranges::max_element(points, {}, &RestorePoint::index);
  const Part& newest = std::ranges::max(points, {}, [](const RestorePoint& one) {
                         return std::pair(one.time_ms, one.window->part.time_ms);
                       }).window->part;
  std::vector<Choice> choices;
  for (const RestorePoint& point : points) {
    std::vector<std::string> lacks;
    if (point.index < longest.index) {
      lacks.push_back("the log entries " + std::to_string(point.index.value() + 1) + " to " +
                      std::to_string(longest.index.value()) + " of backup " + longest.window->part.backup);
    }
    if (&point.window->part != &newest) {
      lacks.push_back(std::string(lacks.empty() ? "nothing if a clock went back, but " : "") +
                      "the later writes of backup " + newest.backup + " if disks went back");
    }
    choices.push_back(
        {flags_of(catalog, point),
         "the log up to index " + std::to_string(point.index.value()) + ", dated " + precise_utc_text(point.time_ms),
         lacks.empty() ? "nothing" : join(lacks, ", and ")});
  }
  return choices;
}

/// The segments that may have commands from around `time_ms`. A segment's commands precede the time of the next one.
std::span<const Segment> segments_around(std::span<const Segment> all, std::int64_t time_ms) {
  while (all.size() > 1 && std::max(all[0].time_ms, all[1].time_ms) < time_ms - kClockSkewMs) {
    all = all.subspan(1);
  }
  while (all.size() > 1 && std::min(all.back().time_ms, all[all.size() - 2].time_ms) > time_ms + kClockSkewMs) {
    all = all.first(all.size() - 1);
  }
  return all;
}

/// `fall` is the first entry after the clock went back from `latest_ms`, across the target `time_ms`.
std::unexpected<Error> clock_went_back(const Catalog& catalog, const RestorePoint& fall, std::int64_t time_ms,
                                       std::int64_t latest_ms) {
  const std::string index = std::to_string(fall.index.value());
  const std::string target = precise_utc_text(time_ms);
  const Choice before{flags_of(catalog, {fall.window, {}, fall.time_ms - 1}), "no write after " + target,
                      "all writes after " + precise_utc_text(fall.time_ms - 1) + ", from before and after that index"};
  const Choice after{flags_of(catalog, {fall.window, {}, latest_ms}),
                     "also the later writes up to " + precise_utc_text(latest_ms), "no write up to " + target};
  return ambiguous(
      target + " is ambiguous for " + fall.window->part.service + ", because the clock went back at log index " + index,
      {before, after});
}

Result<RestorePoint> search_log(ObjectStore& store, const Catalog& catalog, const Window& window,
                                std::int64_t time_ms) {
  const std::span<const Segment> segments = segments_around(window.segments, time_ms);
  LogIndex seen = std::max(window.part.position.index, segments.empty() ? LogIndex() : segments.front().after);
  RestorePoint point{&window, seen, time_ms};
  std::int64_t latest_ms = 0;
  bool is_covered = time_ms == window.part.time_ms;
  for (const Segment& segment : segments) {
    Buffer bytes;
    const Result<std::vector<Entry>> entries = read_segment(store, window.part, segment, bytes);
    if (!entries && is_damage(entries.error())) {
      return is_covered
                 ? Result<RestorePoint>(point)
                 : fail(entries.error().code,
                        entries.error().text + nearest_point(without_damage(catalog, window.part, seen), time_ms));
    }
    QUORATE_TRY(entries);
    for (const Entry& entry : *entries) {
      const std::int64_t its_ms = entry.position.index > seen ? time_of(entry) : 0;
      latest_ms = std::max(latest_ms, its_ms);
      if (its_ms == 0 || its_ms > time_ms) {
        continue;
      }
      if (latest_ms > time_ms) {
        return clock_went_back(catalog, {&window, entry.position.index, its_ms}, time_ms, latest_ms);
      }
      point.index = entry.position.index;
    }
    seen = segment.last;
    is_covered = is_covered || segment.time_ms >= time_ms;
  }
  return point;
}

/// True if both backups claim the point's time, and `other` had more writes before it.
bool had_more_writes(const Window& other, const RestorePoint& point) {
  const bool overlaps = other.end_ms > point.window->part.time_ms + kClockSkewMs;
  const bool is_earlier = other.part.time_ms + kClockSkewMs < point.time_ms;
  return overlaps && is_earlier && other.part.position.index > point.index;
}

/// True if the segment that reaches the point claims to be later than `other`, but lacks writes of that snapshot.
bool disproves_segment(const Part& other, const RestorePoint& point) {
  const Window& own = *point.window;
  const auto segment =
      std::ranges::find_if(own.segments, [&](const Segment& one) { return one.time_ms >= point.time_ms; });
  if (segment == own.segments.end() || other.time_ms <= own.part.time_ms) {
    return false;
  }
  return segment->time_ms > other.time_ms + kClockSkewMs && segment->last < other.position.index;
}

/// A backup from a time when the cluster's clock was ahead claims times that it does not have.
Status check_against_other_backups(ObjectStore& store, const Catalog& catalog, const RestorePoint& point) {
  const std::string& service = point.window->part.service;
  std::vector<RestorePoint> points{point};
  std::optional<RestorePoint> nearest;  // of the backups that do not have the time
  const auto distance_ms = [&point](const RestorePoint& one) { return std::abs(one.time_ms - point.time_ms); };
  for (const Window& other : newest_first(catalog, service)) {
    const bool contradicts = had_more_writes(other, point) || disproves_segment(other.part, point);
    if (!contradicts || other.part.lacks_quorum) {
      continue;
    }
    const RestorePoint edge =
        point.time_ms < other.part.time_ms ? RestorePoint::start_of(other) : RestorePoint::end_of(other);
    if (other.covers(point.time_ms)) {
      points.push_back(search_log(store, catalog, other, point.time_ms).value_or(edge));
    } else if (!nearest || distance_ms(edge) < distance_ms(*nearest)) {
      nearest = edge;
    }
  }
  if (nearest) {
    points.push_back(*nearest);
  }
  if (points.size() == 1) {
    return {};
  }
  return ambiguous(precise_utc_text(point.time_ms) + " is ambiguous for " + service + ", because the clock went back",
                   compare(catalog, points));
}

/// The ends of the logs that can be the latest: `longest`, and each shorter one that is newer than all longer ones.
std::vector<RestorePoint> latest_candidates(const Catalog& catalog, const Window& longest) {
  std::vector<RestorePoint> ends;
  for (const Window& window : newest_first(catalog, longest.part.service)) {
    if (!window.part.lacks_quorum) {
      ends.push_back(RestorePoint::end_of(window));
    }
  }
  std::ranges::stable_sort(ends, std::greater(),
                           [](const RestorePoint& one) { return std::pair(one.index, one.time_ms); });
  std::vector<RestorePoint> candidates{RestorePoint::end_of(longest)};
  for (const RestorePoint& end : ends) {
    if (end.time_ms > candidates.back().time_ms + kClockSkewMs) {
      candidates.push_back(end);
    }
  }
  return candidates;
}

/// Each point has the version in another history. They are ordered from the newest.
std::unexpected<Error> several_histories(const Catalog& catalog, const std::vector<RestorePoint>& points) {
  std::vector<Choice> choices;
  for (const RestorePoint& point : points) {
    const Window& window = *point.window;
    std::vector<std::string> lacks;
    if (&point != &points.front()) {
      lacks.push_back("the writes after the rollback that followed " + precise_utc_text(window.end_ms));
    }
    if (&point != &points.back()) {
      lacks.push_back("the writes that were rolled back before " + precise_utc_text(window.part.time_ms));
    }
    choices.push_back({(catalog.advises_since ? "" : "--backup ") + window.part.backup,
                       "the history of " + precise_utc_text(window.part.time_ms), join(lacks, ", and ")});
  }
  return ambiguous("the disks of the cluster were rolled back, so the target is ambiguous. Keep it, and add a backup",
                   choices);
}

/// Both windows cover the time.
bool is_better(const Window& older, const Window* newer, std::int64_t time_ms) {
  if (newer == nullptr) {
    return true;
  }
  if (older.is_restorable() != newer->is_restorable()) {
    return older.is_restorable();
  }
  // A snapshot's time is from its member's clock, so it may have slightly later commands. Then an older log is exact.
  return time_ms < newer->part.time_ms + kClockSkewMs;
}

}  // namespace

Result<RestorePoint> latest_point(const Catalog& catalog, const std::string& service) {
  auto windows = newest_first(catalog, service);
  const auto latest =
      std::ranges::max_element(windows, {}, [](const Window& one) { return std::pair(one.end(), one.end_ms); });
  if (latest == windows.end()) {
    return fail(ErrorCode::not_found, "there is no backup of " + service);
  }
  for (const auto& [backup, error] : catalog.damaged) {
    if (backup >= backup_id(latest->part.time_ms, 0) || backup > latest->part.backup) {
      return fail(error.code, error.text + nearest_point(catalog, latest->end_ms));
    }
  }
  if (const std::vector<RestorePoint> candidates = latest_candidates(catalog, *latest); candidates.size() > 1) {
    return ambiguous("the latest point of " + service + " is ambiguous, because disks or clocks went back",
                     compare(catalog, candidates));
  }
  for (const Window& window : windows) {
    if (window.lost_until_ms > latest->end_ms) {
      return fail(ErrorCode::not_found, "the log of " + service + " in backup " + window.part.backup +
                                            " is missing after index " + std::to_string(window.end().value()) +
                                            nearest_point(catalog, latest->end_ms));
    }
  }
  return RestorePoint::end_of(*latest);
}

Result<RestorePoint> point_at_time(ObjectStore& store, const Catalog& catalog, const std::string& service,
                                   std::int64_t time_ms) {
  const Window* best = nullptr;
  for (const Window& window : newest_first(catalog, service)) {
    if (window.part.has_log() && window.covers(time_ms) && is_better(window, best, time_ms)) {
      best = &window;
    }
    if (!window.part.has_log() && window.part.time_ms <= time_ms) {
      const auto lost = catalog.damaged.upper_bound(window.part.backup);
      if (lost != catalog.damaged.end() && lost->first <= backup_id(time_ms, UINT32_MAX)) {
        return fail(lost->second.code, lost->second.text + nearest_point(catalog, time_ms));
      }
      return RestorePoint::start_of(window);
    }
  }
  if (best != nullptr) {
    Result<RestorePoint> point = search_log(store, catalog, *best, time_ms);
    QUORATE_TRY(point);
    QUORATE_TRY(check_against_other_backups(store, catalog, *point));
    return point;
  }
  return fail(ErrorCode::not_found,
              "no backup has " + service + " at " + precise_utc_text(time_ms) + nearest_point(catalog, time_ms));
}

Result<RestorePoint> point_at_version(const Catalog& catalog, const std::string& service, std::int64_t version) {
  std::vector<RestorePoint> points;
  std::int64_t near_ms = 0;
  for (const Window& window : newest_first(catalog, service)) {
    near_ms = std::max(near_ms, window.part.version <= version ? window.end_ms : 0);
    if (window.part.version > version || (window.part.version < version && window.segments.empty())) {
      continue;
    }
    const auto was_rolled_back_before = [&window](const Part& later) {
      return window.end() > later.position.index && window.end_ms + kClockSkewMs < later.time_ms;
    };
    if (points.empty() || was_rolled_back_before(points.back().window->part)) {
      points.push_back({&window, window.end(), window.end_ms, version});
    }
  }
  if (points.size() > 1) {
    return several_histories(catalog, points);
  }
  return !points.empty() ? Result<RestorePoint>(points.front())
                         : fail(ErrorCode::not_found, "no backup has " + service + " at " + std::to_string(version) +
                                                          nearest_point(catalog, near_ms));
}

std::string nearest_point(const Catalog& catalog, std::int64_t time_ms) {
  std::map<std::string, std::pair<std::int64_t, std::int64_t>> spans;  // what all services of a backup can restore
  for (const Window& window : catalog.windows) {
    auto& [begin_ms, end_ms] = spans.try_emplace(window.part.backup, 0, INT64_MAX).first->second;
    begin_ms = window.part.time_ms;
    end_ms = window.part.has_log() ? std::min(end_ms, window.end_ms) : end_ms;
  }
  for (const Window& window : catalog.windows) {
    if (window.damage) {
      spans.erase(window.part.backup);
    }
  }
  std::string text = ". The repository has no other restorable point";
  std::int64_t distance_ms = INT64_MAX;
  for (const auto& [backup, span] : spans) {
    const bool has_log = span.first < span.second && span.second != INT64_MAX;
    const std::int64_t near_ms = has_log ? std::clamp(time_ms, span.first, span.second) : span.first;
    if (std::abs(near_ms - time_ms) <= distance_ms) {
      distance_ms = std::abs(near_ms - time_ms);
      const std::string time = precise_utc_text(near_ms);
      text = ". The nearest restorable point is ";
      if (catalog.advises_since) {
        text += has_log ? time : backup;
      } else {
        text += "--backup " + backup + (has_log ? " --to-time " + time : "");
      }
    }
  }
  return text;
}

Catalog without_damage(Catalog catalog, const Part& damaged, LogIndex intact) {
  std::erase_if(catalog.windows,
                [&](const Window& one) { return intact.is_none() && one.part.backup == damaged.backup; });
  for (Window& window : catalog.windows) {
    if (window.part.backup == damaged.backup && window.part.service == damaged.service) {
      std::erase_if(window.segments, [intact](const Segment& one) { return one.last > intact; });
      window.end_ms = window.segments.empty() ? window.part.time_ms : window.segments.back().time_ms;
    }
  }
  return catalog;
}

}  // namespace quorate::backup
