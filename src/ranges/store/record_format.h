#pragma once
// The keys and values of a range's records. Layout: docs/internals/formats/ranges.md.
//
// Key-value pairs are stored in the order of the user's key, so an interval of keys is one contiguous run of records.
// A transactional range stores the records of mvcc/records.h as pairs that never expire. It keeps current versions,
// old versions and locks in three separate runs, so that a scan of current versions or locks never visits old versions.
// Pure functions.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "codec/varint.h"
#include "env/record_store.h"
#include "group/state_machine/record_space.h"
#include "ranges/mvcc/records.h"
#include "ranges/store/range_state.h"

namespace quorate::ranges::records {

/// The kind of a record: the key byte that follows the prefix of the record space.
enum class Kind : std::uint8_t { descriptor = 1, applied = 2, pair = 3, history = 4, lock = 5, first_optional = 0x80 };

/// The kinds of records that belong to user keys.
[[nodiscard]] std::span<const Kind> kinds_of_pairs(KeySpaceKind key_space);
[[nodiscard]] constexpr Kind kind_of(mvcc::RecordKind kind) {
  if (kind == mvcc::RecordKind::head) {
    return Kind::pair;
  }
  if (kind == mvcc::RecordKind::lock) {
    return Kind::lock;
  }
  return Kind::history;
}

/// Size of the prefix that precedes the user key.
inline constexpr std::size_t kPrefixBytes = group::kSpaceBytes + 1;

[[nodiscard]] std::string key_of(const Buffer& space, Kind kind, ByteView user_key = {});
/// Selects the records of this kind whose user key is in [from, to). An empty `to` means no upper bound.
[[nodiscard]] env::Selection::Interval interval_of(const Buffer& space, Kind kind, ByteView from, ByteView to);

/// Calls `use` for each record of a page, with its key without the prefix, and its value.
void for_each_pair(ByteView bytes, const std::vector<env::RecordPage::Sizes>& all, const auto& use) {
  for (const env::RecordPage::Sizes& sizes : all) {
    use(bytes.substr(kPrefixBytes, sizes.key - kPrefixBytes), bytes.substr(sizes.key, sizes.value));
    bytes.remove_prefix(sizes.key + sizes.value);
  }
}

/// The value of a pair's record.
struct Value {
  std::int64_t expiry_ms = 0;  ///< Unix time; 0: never
  ByteView bytes{};

  [[nodiscard]] bool is_expired(WallTime now) const { return expiry_ms != 0 && expiry_ms <= now.unix_ms; }
  /// The expiry time in Unix seconds, rounded up.
  [[nodiscard]] std::int64_t expiry_s() const { return (expiry_ms + 999) / 1000; }
  /// The remaining TTL, for Pair::ttl_s in a reply. Returns 1 if the value has already expired, which can happen in a
  /// dump, because a dump reads an earlier state.
  [[nodiscard]] std::uint64_t seconds_left(WallTime now) const {
    return expiry_ms == 0 ? 0
                          : static_cast<std::uint64_t>(std::max<std::int64_t>(expiry_ms - now.unix_ms, 1) + 999) / 1000;
  }
};

/// The value that a write at `now` stores.
[[nodiscard]] Value value_of(const Pair& pair, WallTime now);
/// Decodes a record into the value and its expiry time; nullopt if the record is malformed.
[[nodiscard]] inline std::optional<Value> decode_value(ByteView record) {
  std::uint64_t expiry_ms = 0;
  const std::size_t size = codec::read_varint(record, expiry_ms);
  if (size == 0 || expiry_ms >> 62 != 0) {
    return std::nullopt;
  }
  return Value{static_cast<std::int64_t>(expiry_ms), record.substr(size)};
}

/// The record of Kind::descriptor: the whole state except the estimates.
[[nodiscard]] Buffer encode_descriptor_record(const RangeState& state);
[[nodiscard]] bool decode_descriptor_record(const Buffer& record, RangeState& state);

/// The record of Kind::applied.
struct Applied {
  LogIndex index{};
  RangeEstimates estimates{};
};
[[nodiscard]] Buffer encode_applied(const Applied& applied);
[[nodiscard]] bool decode_applied(const Buffer& record, Applied& applied);

/// A page of data that a merge copies: Export reads it from the source range, and Absorb writes it to the target. Each
/// pair holds the user key and the record's whole value.
struct Exported {
  std::vector<Pair> pairs{};
  mvcc::GcState gc_state{};  ///< the source range's GC state
};
[[nodiscard]] Buffer encode_exported(const Exported& page);
[[nodiscard]] bool decode_exported(const Buffer& bytes, Exported& page);

}  // namespace quorate::ranges::records
