#include "backup/manifest.h"

#include <algorithm>
#include <set>

#include "base/text.h"
#include "base/utc_text.h"
#include "codec/quoted.h"
#include "group/state_machine/offline_state.h"

namespace quorate::backup {
namespace {

constexpr std::size_t kMaxParts = 16;
constexpr std::size_t kMaxSplits = 1U << 20;  // in all parts together
constexpr std::uint64_t kMaxChunks = 1U << 20;
constexpr std::size_t kMaxServiceBytes = 64;
constexpr std::uint32_t kPartField = 1;
constexpr std::uint32_t kSplitField = 15;

constexpr auto kPartFields = [](auto& field, auto& one) {
  field.in_order(one.backup, one.service, one.timeline, one.time_ms, one.position.index, one.position.term,
                 one.position.leadership, one.version, one.chunks, one.bytes, one.digest, one.is_continuous,
                 one.lacks_quorum, one.parent);
  field(kSplitField, one.splits, [](auto& inner, auto& split) { inner.in_order(split.key, split.is_manual); });
  field(16, one.promised_from_ms);
};
constexpr auto kManifestFields = [](auto& field, auto& parts) { field(kPartField, parts, kPartFields); };

Status check_range(std::string_view field, std::uint64_t value, std::uint64_t max) {
  if (value > max) {
    return fail(ErrorCode::corrupt,
                std::string(field) + " is " + std::to_string(value) + "; the limit is " + std::to_string(max));
  }
  return {};
}

/// A negative number counts as a very large one.
Status check_range(std::string_view field, std::int64_t value, std::int64_t max) {
  return check_range(field, static_cast<std::uint64_t>(value), static_cast<std::uint64_t>(max));
}

Status check_text(std::string_view field, std::string_view value, bool is_valid, std::string_view rule) {
  if (!is_valid) {
    return fail(ErrorCode::corrupt, std::string(field) + " " + codec::quoted(value) + " " + std::string(rule));
  }
  return {};
}

/// Runs before the manifest is decoded, because two bytes of it can become a part.
Status check_counts(ByteView manifest) {
  std::uint64_t parts = 0;
  std::uint64_t splits = 0;
  for (codec::FieldReader outer(manifest); outer.next();) {
    if (!outer.is_bytes(kPartField)) {
      continue;
    }
    ++parts;
    for (codec::FieldReader inner(outer.bytes()); inner.next();) {
      splits += inner.is_bytes(kSplitField) ? 1U : 0U;
    }
  }
  QUORATE_TRY(check_range("the number of parts", parts, kMaxParts));
  return check_range("the number of splits", splits, kMaxSplits);
}

Status check_part(const Part& part, const std::string& backup) {
  // In the name of an object, a hyphen ends the service.
  const bool is_service =
      is_plain_name(part.service) && !part.service.contains('-') && part.service.size() <= kMaxServiceBytes;
  const bool is_timeline = part.timeline.empty() || is_plain_name(part.timeline);
  const bool is_parent = part.parent.empty() || (is_backup_id(part.parent) && part.parent != backup);
  QUORATE_TRY(check_text("the backup id", part.backup, part.backup == backup, "is that of another backup"));
  QUORATE_TRY(check_text("the service", part.service, is_service, "is not a word of at most 64 letters and digits"));
  QUORATE_TRY(check_text("the timeline", part.timeline, is_timeline, "is not a plain name"));
  QUORATE_TRY(check_text("the parent", part.parent, is_parent, "is not the id of another backup"));
  QUORATE_TRY(check_range("the time", part.time_ms, kMaxTimeMs));
  QUORATE_TRY(check_range("the log index", part.position.index.value(), kMaxLogIndex.value()));
  QUORATE_TRY(check_range("the revision, zxid or timestamp", part.version, group::kMaxRestoredVersion));
  QUORATE_TRY(check_range("the number of chunks", part.chunks, kMaxChunks));
  // A long --keep-for reaches back before 1970.
  const bool is_early = part.promised_from_ms < 0 && part.promised_from_ms >= -kMaxTimeMs;
  return is_early ? Status() : check_range("the promised time", part.promised_from_ms, kMaxTimeMs);
}

Result<std::vector<Part>> decode_manifest(ByteView bytes, const std::string& backup) {
  QUORATE_TRY(check_counts(bytes));
  std::optional<std::vector<Part>> parts = codec::decode_message<std::vector<Part>>(bytes, kManifestFields);
  if (!parts) {
    return fail(ErrorCode::corrupt, "it is not a protobuf message");
  }
  std::set<std::string_view> services;
  for (const Part& part : *parts) {
    QUORATE_TRY(check_part(part, backup));
    QUORATE_TRY(check_text("the service", part.service, services.insert(part.service).second, "has two parts"));
  }
  return std::move(*parts);
}

}  // namespace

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

std::string encode_manifest(const std::vector<Part>& parts) { return codec::encode_message(parts, kManifestFields); }

Status write_manifest(ObjectStore& store, const std::vector<Part>& parts) {
  const std::string& backup = parts.front().backup;
  const std::string bytes = encode_manifest(parts);
  if (const Result<std::vector<Part>> readable = decode_manifest(bytes, backup); !readable) {
    return fail(ErrorCode::invalid, "backup " + backup + " could not be restored: " + readable.error().text);
  }
  return store.put("manifests/" + backup, bytes);
}

Result<std::vector<Part>> read_manifest(ObjectStore& store, const std::string& backup) {
  const std::string name = "manifests/" + backup;
  const Result<std::string> bytes = store.get(name);
  QUORATE_TRY(bytes);
  Result<std::vector<Part>> parts = decode_manifest(*bytes, backup);
  if (!parts) {
    return std::unexpected(parts.error().with_context(name + " is malformed"));
  }
  return parts;
}

Result<Part> read_part(ObjectStore& store, const std::string& backup, const std::string& service) {
  const Result<std::vector<Part>> parts = read_manifest(store, backup);
  QUORATE_TRY(parts);
  const auto part = std::ranges::find(*parts, service, &Part::service);
  return part != parts->end() ? Result<Part>(*part)
                              : fail(ErrorCode::not_found, "backup " + backup + " lacks " + service);
}

}  // namespace quorate::backup
