#include "backup/catalog.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "base/text.h"
#include "group/state_machine/command.h"

namespace quorate::backup {
namespace {

/// Consecutive logs overlap, and near a snapshot the older one is needed: see point_at_time().
constexpr int kEarlierLogs = 2;

/// Retention deletes a manifest now and then, but not during each of so many listings.
constexpr int kMaxListings = 100;

/// None unless `name` is exactly what Segment::name() gives. Another spelling of its numbers would name an object that
/// is never read, and so never authenticated.
std::optional<Segment> parse_segment(const std::string& name, const Part& part) {
  const std::vector<std::string_view> words = split(name, '-');
  if (words.size() != 4 || words[0] != part.service) {
    return std::nullopt;
  }
  const Segment segment{LogIndex(parse_number(words[1]).value_or(0)), LogIndex(parse_number(words[2]).value_or(0)),
                        parse_number<std::int64_t>(words[3]).value_or(0)};
  const bool is_in_range =
      segment.after <= segment.last && segment.last <= kMaxLogIndex && segment.time_ms <= kMaxTimeMs;
  return is_in_range && segment.name(part).ends_with("/" + name) ? std::optional(segment) : std::nullopt;
}

/// A replay never reads an empty segment, so its name alone would extend a window. The archiver may just have replaced
/// it.
bool is_authentic(ObjectStore& store, const std::string& name) {
  const Result<std::string> object = store.get(name);
  return object || object.error().code == ErrorCode::not_found;
}

Status list_segments(ObjectStore& store, Window& window) {
  const Result<std::vector<std::string>> names = store.list("log/" + window.part.backup);
  QUORATE_TRY(names);
  std::vector<Segment> segments;
  for (const std::string& name : *names) {
    if (const std::optional<Segment> segment = parse_segment(name, window.part)) {
      segments.push_back(*segment);
    }
  }
  std::ranges::sort(segments);
  window.segments.clear();
  window.end_ms = window.part.time_ms;
  window.lost_until_ms = 0;
  for (const Segment& segment : segments) {
    if (segment.after > window.end()) {
      window.lost_until_ms = std::max(window.lost_until_ms, segment.time_ms);
    } else if (segment.last >= window.end() &&
               (segment.after < segment.last || is_authentic(store, segment.name(window.part)))) {
      window.segments.push_back(segment);
      window.end_ms = std::max(window.end_ms, segment.time_ms);
    }
  }
  return {};
}

/// Adds the manifests that are not in `seen`. False if one was deleted since the listing: it may have a successor.
Result<bool> add_manifests(ObjectStore& store, Catalog& catalog, std::set<std::string>& seen) {
  Result<std::vector<std::string>> backups = store.list("manifests");
  QUORATE_TRY(backups);
  std::ranges::sort(*backups);
  bool is_current = true;
  for (const std::string& backup : *backups) {
    if (!is_backup_id(backup) || !seen.insert(backup).second) {
      continue;
    }
    if (Result<std::vector<Part>> parts = read_manifest(store, backup)) {
      for (Part& part : *parts) {
        part.splits = std::vector<Part::Split>();
        catalog.windows.push_back({std::move(part)});
      }
    } else if (parts.error().code == ErrorCode::not_found) {
      is_current = false;
    } else {
      catalog.damaged[backup] = parts.error();
    }
  }
  return is_current;
}

}  // namespace

std::string Segment::name(const Part& part) const {
  return "log/" + part.backup + "/" + part.service + "-" + std::to_string(after.value()) + "-" +
         std::to_string(last.value()) + "-" + std::to_string(time_ms);
}

Status Window::list_log(ObjectStore& store) {
  if (!part.has_archived_log()) {
    return {};
  }
  QUORATE_TRY(list_segments(store, *this));
  return is_broken() ? list_segments(store, *this) : Status();  // a listing may skip an object that is new
}

Result<Catalog> Catalog::read(ObjectStore& store) {
  Catalog catalog;
  std::set<std::string> seen;
  int listings = 0;
  for (Result<bool> is_current = false; !*is_current;) {
    if (++listings > kMaxListings) {
      return fail(ErrorCode::io, "the folder manifests keeps listing objects that do not exist");
    }
    is_current = add_manifests(store, catalog, seen);
    QUORATE_TRY(is_current);
  }
  if (catalog.windows.empty()) {
    QUORATE_TRY(catalog.check_access());
  }
  std::ranges::stable_sort(catalog.windows, {}, &Window::end_ms);
  return catalog;
}

Status Catalog::check_access() const {
  for (const auto& [backup, error] : damaged) {
    if (!is_damage(error)) {
      return std::unexpected(error);
    }
  }
  return {};
}

Status Catalog::list_logs(ObjectStore& store, std::int64_t since_ms) {
  struct Listed {
    int earlier = 0;
    LogIndex last;  ///< of the snapshot of the last listed log
  };
  std::map<std::string, Listed> series;
  for (Window& window : std::views::reverse(windows)) {
    const Part& part = window.part;
    if (!part.has_archived_log()) {
      continue;
    }
    Listed& listed = series[part.timeline + part.service];
    const bool contradicts_later = part.position.index > listed.last;  // clocks or disks went back
    if (listed.earlier >= kEarlierLogs && !contradicts_later) {
      continue;
    }
    QUORATE_TRY(window.list_log(store));
    listed.last = part.position.index;
    // A second process may have taken backups whose logs end before that of an earlier one.
    const bool has_time = since_ms == INT64_MAX || (window.covers(since_ms) && window.is_restorable());
    if (has_time || listed.earlier > 0) {
      ++listed.earlier;
    }
  }
  return {};
}

const Window* Catalog::find(const std::string& backup, const std::string& service) const {
  const auto found = std::ranges::find_if(
      windows, [&](const Window& one) { return one.part.backup == backup && one.part.service == service; });
  return found == windows.end() ? nullptr : &*found;
}

const Window* Catalog::last_before(const Part& next) const {
  for (const Window& window : std::views::reverse(windows)) {
    if (window.part.is_in_series_of(next) && window.part.time_ms <= next.time_ms + kClockSkewMs) {
      return &window;
    }
  }
  return nullptr;
}

Status remove_backup(ObjectStore& store, const std::string& backup) {
  QUORATE_TRY(store.remove("manifests/" + backup));
  for (const std::string& folder : {"log/" + backup, "data/" + backup}) {
    Result<std::vector<std::string>> names = store.list(folder);
    QUORATE_TRY(names);
    if (names->empty()) {
      names->emplace_back("none");  // a directory drops an empty folder only when an object in it is removed
    }
    for (const std::string& name : *names) {
      QUORATE_TRY(store.remove(folder + "/" + name));
    }
  }
  return {};
}

Result<std::vector<Entry>> read_segment(ObjectStore& store, const Part& part, const Segment& segment, Buffer& bytes) {
  // An empty segment is not fetched, because the archiver deletes it once there is a later one.
  Result<std::string> object = segment.after == segment.last ? Result<std::string>() : store.get(segment.name(part));
  QUORATE_TRY(object);
  bytes = Buffer::adopt(std::move(*object));
  return decode_segment(part, segment, bytes.view());
}

Result<std::vector<Entry>> decode_segment(const Part& part, const Segment& segment, ByteView bytes) {
  std::vector<Entry> entries;
  codec::Reader in(bytes);
  for (LogIndex index = segment.after; index < segment.last;) {
    index = index.next();
    const Entry& entry = entries.emplace_back(Entry::read(in));
    if (entry.position.index != index || !in.ok()) {
      return fail(ErrorCode::corrupt, segment.name(part) + " lacks the entry " + std::to_string(index.value()));
    }
    if (const std::int64_t time_ms = time_of(entry); time_ms < 0 || time_ms > kMaxTimeMs) {
      return fail(ErrorCode::corrupt, segment.name(part) + ": the time of entry " + std::to_string(index.value()) +
                                          " is " + std::to_string(time_ms) + "; the limit is " +
                                          std::to_string(kMaxTimeMs));
    }
  }
  return entries;
}

std::int64_t time_of(const Entry& entry) {
  return entry.kind != consensus::EntryKind::command
             ? 0
             : group::decode_command(entry.payload).value_or(group::Command()).header.time.unix_ms;
}

}  // namespace quorate::backup
