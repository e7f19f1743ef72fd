#include "ranges/store/record_format.h"

#include <algorithm>
#include <array>
#include <utility>

#include "ranges/store/shared_fields.h"

namespace quorate::ranges {
namespace fields {

void describe(auto& field, Is<RangeState> auto& state) {
  field(1, state.descriptor, kDescriptorFields);
  field(2, state.merge);
  field(3, state.absorbed_to);
}

void describe(auto& field, Is<records::Applied> auto& applied) {
  field(1, applied.index);
  field(2, applied.estimates.size_bytes);
  field(3, applied.estimates.changed_bytes);
  field(4, applied.estimates.next_expiry_s);
  field(5, applied.estimates.recent_expiry_s);
  field(6, applied.estimates.pair_bytes);
  field(7, applied.estimates.measurements);
  describe_gc_state(field, applied.estimates.gc_state, 8);
}

void describe(auto& field, Is<records::Exported> auto& page) {
  field(1, page.pairs);
  describe_gc_state(field, page.gc_state, 2);
}

}  // namespace fields

namespace records {

std::span<const Kind> kinds_of_pairs(KeySpaceKind key_space) {
  static constexpr std::array kAll = {Kind::pair, Kind::history, Kind::lock};
  return {kAll.data(), key_space == KeySpaceKind::raw ? 1 : kAll.size()};
}

std::string key_of(const Buffer& space, Kind kind, ByteView user_key) {
  std::string key;
  key.reserve(kPrefixBytes + user_key.size());
  key.append(space.view()).append(1, static_cast<char>(kind)).append(user_key);
  return key;
}

env::Selection::Interval interval_of(const Buffer& space, Kind kind, ByteView from, ByteView to) {
  const auto after = static_cast<Kind>(std::to_underlying(kind) + 1);
  return {key_of(space, kind, from), key_of(space, to.empty() ? after : kind, to)};
}

Value value_of(const Pair& pair, WallTime now) {
  constexpr std::uint64_t kLongestS = 1ULL << 40;  // some 35,000 years; the sum below cannot overflow
  constexpr std::int64_t kLatestMs = 1LL << 60;
  const auto ttl_ms = static_cast<std::int64_t>(std::min(pair.ttl_s, kLongestS) * 1000);
  return {ttl_ms == 0 ? 0 : std::clamp<std::int64_t>(now.unix_ms, 0, kLatestMs) + ttl_ms, pair.value.view()};
}

Buffer encode_descriptor_record(const RangeState& state) { return fields::encode(state); }

bool decode_descriptor_record(const Buffer& record, RangeState& state) {
  return fields::decode(record, state) && !state.is_uninitialized();
}

Buffer encode_applied(const Applied& applied) { return fields::encode(applied); }

bool decode_applied(const Buffer& record, Applied& applied) {
  return fields::decode(record, applied) && !applied.index.is_none();
}

Buffer encode_exported(const Exported& page) { return fields::encode(page); }

bool decode_exported(const Buffer& bytes, Exported& page) { return fields::decode(bytes, page); }

}  // namespace records
}  // namespace quorate::ranges
