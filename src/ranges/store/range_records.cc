#include "ranges/store/range_records.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <utility>

#include "codec/varint.h"
#include "ranges/mvcc/records.h"
#include "ranges/store/merged_cursor.h"

namespace quorate::ranges {

void RangeRecords::reset(const group::RecordSpace& space) {
  space_ = space.first();
  key_space_ = kind_of(range_of(space.group));
  last_changes_.clear();
  gaps_.clear();
  erased_.clear();
  erased_ranges_ = {};
  unwritten_ = {};
  collected_ = indexed_ = 0;
}

records::Kind RangeRecords::kind_for(ByteView key) const {
  return key_space_ == KeySpaceKind::raw
             ? records::Kind::pair
             : records::kind_of(mvcc::decode_record_key(key).value_or(mvcc::RecordKey()).kind);
}

// ---- changes ------------------------------------------------------------------------------------------------

void RangeRecords::put(ByteView key, const records::Value& value) {
  const char kind = static_cast<char>(kind_for(key));
  std::array<char, codec::kMaxVarintBytes> expiry{};
  const char* end = codec::store_varint(expiry.data(), static_cast<std::uint64_t>(value.expiry_ms));
  const std::array parts = {space_.view(), ByteView(&kind, 1), key,
                            ByteView(expiry.data(), static_cast<std::size_t>(end - expiry.data())), value.bytes};
  const Buffer both = Buffer::concat(parts);
  const std::size_t key_size = records::kPrefixBytes + key.size();
  gaps_.on_put(both.view().substr(0, key_size));
  unwritten_.push_back({Op::Kind::put, both.slice(0, key_size), both.slice(key_size, both.size() - key_size)});
}

void RangeRecords::erase(ByteView key) {
  unwritten_.push_back({Op::Kind::erase, Buffer::adopt(records::key_of(space_, kind_for(key), key)), {}});
}

void RangeRecords::erase_range(ByteView from, ByteView to) {
  for (const records::Kind kind : records::kinds_of_pairs(key_space_)) {
    auto [first, end] = records::interval_of(space_, kind, from, to);
    if (first < end) {
      unwritten_.push_back({Op::Kind::erase_range, Buffer::adopt(std::move(first)), Buffer::adopt(std::move(end))});
    }
  }
}

void RangeRecords::put_descriptor(const RangeState& state) {
  unwritten_.push_back({Op::Kind::put, Buffer::adopt(records::key_of(space_, records::Kind::descriptor)),
                        records::encode_descriptor_record(state)});
}

std::size_t RangeRecords::collect(std::uint64_t mark, env::RecordBatch& batch) {
  std::size_t bytes = 0;
  const std::size_t erased_before = erased_ranges_.size();
  for (; collected_ < mark; ++collected_, unwritten_.pop_front()) {
    Op& op = unwritten_.front();
    if (collected_ < indexed_ && op.kind == Op::Kind::erase_range) {
      erased_ranges_.pop_front();
    } else if (collected_ < indexed_) {
      const auto last = last_changes_.find(op.key.view());
      if (last != last_changes_.end() && last->second == collected_) {
        last_changes_.erase(last);
      }
    }
    bytes += op.key.size() + op.value.size();
    batch.ops.push_back(std::move(op));
  }
  if (erased_ranges_.size() != erased_before) {
    erased_.clear();
    for (const std::uint64_t number : erased_ranges_) {
      erased_.add(change(number).key.view(), change(number).value.view());
    }
  }
  if (unwritten_.empty()) {  // an idle range keeps no memory
    unwritten_ = {};
    erased_ranges_ = {};
  }
  return bytes;
}

// ---- reads --------------------------------------------------------------------------------------------------

void RangeRecords::update_index() const {
  for (indexed_ = std::max(indexed_, collected_); indexed_ < changes(); ++indexed_) {
    const Op& op = change(indexed_);
    auto at = last_changes_.lower_bound(op.key.view());
    if (op.kind == Op::Kind::erase_range) {
      last_changes_.erase(at, last_changes_.lower_bound(op.value.view()));
      erased_ranges_.push_back(indexed_);
      erased_.add(op.key.view(), op.value.view());
      continue;
    }
    if (at != last_changes_.end() && at->first == op.key.view()) {
      at = last_changes_.erase(at);  // the old map key points into the earlier change, so replace the entry
    }
    last_changes_.emplace_hint(at, op.key.view(), indexed_);
  }
}

const RangeRecords::Op* RangeRecords::last_change(ByteView record_key) const {
  update_index();
  if (const auto last = last_changes_.find(record_key); last != last_changes_.end()) {
    return &change(last->second);
  }
  return erased_.contains(record_key) ? &change(erased_ranges_.front()) : nullptr;
}

env::Lookup RangeRecords::get(ByteView key, Callback<> ready) const {
  const std::string record_key = records::key_of(space_, kind_for(key), key);
  const Op* op = last_change(record_key);
  if (op == nullptr) {
    return store_.get(record_key, ready);
  }
  return op->kind == Op::Kind::put ? env::Lookup{env::Lookup::State::value, op->value} : env::Lookup();
}

void RangeRecords::prefetch(std::span<const ByteView> keys) const {
  std::vector<std::string> stored;
  for (const ByteView key : keys) {
    stored.push_back(records::key_of(space_, kind_for(key), key));
  }
  store_.prefetch(std::move(stored));
}

std::unique_ptr<env::RecordCursor> RangeRecords::select(std::span<const Buffer> keys, WallTime now) const {
  env::Selection stored;
  std::vector<PairCursor::Change> changed;
  for (const Buffer& key : keys) {
    std::string record_key = records::key_of(space_, records::Kind::pair, key.view());
    if (const Op* op = last_change(record_key); op == nullptr) {
      stored.intervals.push_back({.from = std::move(record_key)});
    } else if (op->kind == Op::Kind::put) {
      changed.push_back({op->key, op->value});
    }
  }
  return std::make_unique<PairCursor>(store_.select(std::move(stored)), std::move(changed), PairFilter{.now = now});
}

std::vector<env::Selection::Interval> RangeRecords::without_erased(env::Selection::Interval whole) const {
  std::vector<env::Selection::Interval> parts;
  for (auto at = erased_.first_ending_after(whole.from); at != erased_.end() && at->first < whole.to; ++at) {
    const auto& [from, to] = *at;
    if (whole.from < from) {
      parts.push_back({whole.from, std::string(from)});
    }
    whole.from = to;
  }
  if (whole.from < whole.to) {
    parts.push_back(std::move(whole));
  }
  return parts;
}

std::unique_ptr<env::RecordCursor> RangeRecords::scan(ByteView from, ByteView to, const PairFilter& filter) const {
  if (key_space_ == KeySpaceKind::raw) {
    return scan(records::Kind::pair, from, to, filter);
  }
  std::vector<std::unique_ptr<env::RecordCursor>> parts;
  for (const records::Kind kind : records::kinds_of_pairs(key_space_)) {
    parts.push_back(scan(kind, from, to, filter));
  }
  return std::make_unique<MergedCursor>(std::move(parts));
}

std::unique_ptr<env::RecordCursor> RangeRecords::scan(records::Kind kind, ByteView from, ByteView to,
                                                      const PairFilter& filter) const {
  return open(records::interval_of(space_, kind, from, to), filter);
}

std::unique_ptr<env::RecordCursor> RangeRecords::scan_present(ByteView from, ByteView to, const PairFilter& filter,
                                                              const ScanGaps::View& view) const {
  return gaps_.scan(records::interval_of(space_, records::Kind::pair, from, to), filter.is_backward, view,
                    [&](env::Selection::Interval rest) { return open(std::move(rest), filter); });
}

std::unique_ptr<env::RecordCursor> RangeRecords::open(env::Selection::Interval whole, const PairFilter& filter) const {
  update_index();
  std::vector<PairCursor::Change> changed;
  const auto copy_changes = [&](auto at, auto end) {
    // Copy only enough changes to reach the scan's limit. Count only pairs without a TTL, because the others may have
    // expired.
    for (std::uint64_t counted = 0; at != end && counted < filter.limit; ++at) {
      const Op& op = change(at->second);
      changed.push_back({op.key, op.value});
      counted += op.value.view().starts_with('\0') ? 1U : 0U;
    }
  };
  const auto first = last_changes_.lower_bound(whole.from);
  const auto end = whole.from < whole.to ? last_changes_.lower_bound(whole.to) : first;
  env::Selection stored{without_erased(std::move(whole)), filter.is_backward, filter.fills_cache, filter.may_jump};
  if (filter.is_backward) {
    copy_changes(std::reverse_iterator(end), std::reverse_iterator(first));
    std::ranges::reverse(stored.intervals);
  } else {
    copy_changes(first, end);
  }
  std::vector<env::Selection::Interval> selected;
  if (filter.may_jump) {
    selected = stored.intervals;
  }
  return std::make_unique<PairCursor>(store_.select(std::move(stored)), std::move(changed), filter,
                                      std::move(selected));
}

}  // namespace quorate::ranges
