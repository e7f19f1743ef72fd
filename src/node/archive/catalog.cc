#include "node/archive/catalog.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "base/text.h"
#include "base/utc_text.h"
#include "group/state_machine/command.h"

namespace quorate::archive {
namespace {

/// Consecutive logs overlap, and near a snapshot the older one is needed: see point_at_time().
constexpr int kEarlierLogs = 2;

constexpr auto kPartFields = [](auto& field, auto& one) {
  field.in_order(one.backup, one.service, one.timeline, one.time_ms, one.position.index, one.position.term,
                 one.position.leadership, one.version, one.chunks, one.bytes, one.digest, one.is_continuous,
                 one.lacks_quorum, one.parent);
  field(15, one.splits, [](auto& inner, auto& split) { inner.in_order(split.key, split.is_manual); });
  field(16, one.promised_from_ms);
};
constexpr auto kManifestFields = [](auto& field, auto& parts) { field(1, parts, kPartFields); };

Result<std::vector<Part>> read_manifest(ObjectStore& store, const std::string& backup) {
  const Result<std::string> bytes = store.get("manifests/" + backup);
  QUORATE_TRY(bytes);
  const auto parts = codec::decode_message<std::vector<Part>>(*bytes, kManifestFields);
  const auto is_valid = [&](const Part& part) {
    return part.backup == backup && (part.parent.empty() || is_backup_id(part.parent));
  };
  if (!parts || !std::ranges::all_of(*parts, is_valid)) {
    return fail(ErrorCode::corrupt, "the manifest of backup " + backup + " is malformed");
  }
  return *parts;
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
    const std::vector<std::string_view> words = split(name, '-');
    if (words.size() != 4 || words[0] != window.part.service) {
      continue;
    }
    if (parse_number(words[1]) && parse_number(words[2]) && parse_number<std::int64_t>(words[3])) {
      segments.push_back({LogIndex(*parse_number(words[1])), LogIndex(*parse_number(words[2])),
                          *parse_number<std::int64_t>(words[3])});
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
    if (const Result<std::vector<Part>> parts = read_manifest(store, backup)) {
      for (const Part& part : *parts) {
        catalog.windows.push_back({part});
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
  for (Result<bool> is_current = false; !*is_current;) {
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

std::string backup_id(std::int64_t time_ms, std::uint32_t random) {
  std::string time = utc_text(time_ms);
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  return time + "-" + hex(std::uint64_t{1} << 32 | random).substr(1);
}

bool is_backup_id(std::string_view name) {
  return std::ranges::equal(name, std::string_view("00000000T000000Z-00000000"), [](char c, char wanted) {
    return wanted == '0' ? std::string_view("0123456789abcdef").contains(c) : c == wanted;
  });
}

Status write_manifest(ObjectStore& store, const std::vector<Part>& parts) {
  return store.put("manifests/" + parts.front().backup, codec::encode_message(parts, kManifestFields));
}

Result<Part> read_part(ObjectStore& store, const std::string& backup, const std::string& service) {
  const Result<std::vector<Part>> parts = read_manifest(store, backup);
  QUORATE_TRY(parts);
  const auto part = std::ranges::find(*parts, service, &Part::service);
  return part != parts->end() ? Result<Part>(*part)
                              : fail(ErrorCode::not_found, "backup " + backup + " lacks " + service);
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
    if (entries.emplace_back(Entry::read(in)).position.index != index || !in.ok()) {
      return fail(ErrorCode::corrupt, segment.name(part) + " lacks the entry " + std::to_string(index.value()));
    }
  }
  return entries;
}

std::int64_t time_of(const Entry& entry) {
  return entry.kind != consensus::EntryKind::command
             ? 0
             : group::decode_command(entry.payload).value_or(group::Command()).header.time.unix_ms;
}

}  // namespace quorate::archive
