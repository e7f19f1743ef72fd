#include "node/archive/catalog.h"

#include <algorithm>
#include <ranges>

#include "base/text.h"
#include "base/utc_text.h"
#include "group/state_machine/command.h"

namespace quorate::archive {
namespace {

constexpr auto kPartFields = [](auto& field, auto& one) {
  field.in_order(one.backup, one.service, one.timeline, one.time_ms, one.position.index, one.position.term,
                 one.position.leadership, one.version, one.chunks, one.bytes, one.digest, one.is_continuous,
                 one.lacks_quorum, one.parent);
  field(15, one.splits, [](auto& inner, auto& split) { inner.in_order(split.key, split.is_manual); });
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

Status list_log(ObjectStore& store, Window& window) {
  const Result<std::vector<std::string>> names = store.list("log/" + window.part.backup);
  QUORATE_TRY(names);
  std::vector<Segment> segments;
  for (const std::string& name : *names) {
    const std::vector<std::string_view> words = split(name, '-');
    if (words.size() == 4 && words[0] == window.part.service && parse_number(words[1]) && parse_number(words[2]) &&
        parse_number<std::int64_t>(words[3])) {
      segments.push_back({LogIndex(*parse_number(words[1])), LogIndex(*parse_number(words[2])),
                          *parse_number<std::int64_t>(words[3])});
    }
  }
  std::ranges::sort(segments);
  window = {window.part};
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

}  // namespace

std::string Segment::name(const Part& part) const {
  return "log/" + part.backup + "/" + part.service + "-" + std::to_string(after.value()) + "-" +
         std::to_string(last.value()) + "-" + std::to_string(time_ms);
}

Result<Catalog> Catalog::read(ObjectStore& store) {
  Result<std::vector<std::string>> backups = store.list("manifests");
  QUORATE_TRY(backups);
  std::erase_if(*backups, std::not_fn(is_backup_id));
  std::ranges::sort(*backups);
  Catalog catalog;
  for (const std::string& backup : *backups) {
    const Result<std::vector<Part>> parts = read_manifest(store, backup);
    if (!parts) {
      catalog.damaged[backup] = parts.error();
      continue;
    }
    for (const Part& part : *parts) {
      catalog.windows.push_back({part});
    }
  }
  QUORATE_TRY(catalog.windows.empty() ? catalog.check_access() : Status());
  std::ranges::stable_sort(catalog.windows, {}, &Window::end_ms);
  return catalog;
}

Status Catalog::check_access() const {
  for (const auto& [backup, error] : damaged) {
    QUORATE_TRY(is_damage(error) ? Status() : std::unexpected(error));
  }
  return {};
}

Status Catalog::list_logs(ObjectStore& store, std::int64_t since_ms) {
  std::map<std::string, int> earlier;
  for (Window& window : std::views::reverse(windows)) {
    const Part& part = window.part;
    const bool is_needed = part.has_log() && part.is_continuous &&
                           (part.time_ms > since_ms || ++earlier[part.timeline + part.service] <= 2);
    QUORATE_TRY(is_needed ? list_log(store, window) : Status());
    QUORATE_TRY(window.is_broken() ? list_log(store, window) : Status());  // a listing may skip an object that is new
  }
  return {};
}

const Window* Catalog::find(const std::string& backup, const std::string& service) const {
  const auto found = std::ranges::find_if(
      windows, [&](const Window& one) { return one.part.backup == backup && one.part.service == service; });
  return found == windows.end() ? nullptr : &*found;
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
    const Result<std::vector<std::string>> names = store.list(folder);
    QUORATE_TRY(names);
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
