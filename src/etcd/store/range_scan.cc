#include "etcd/store/range_scan.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/cost_meter.h"
#include "codec/varint.h"
#include "etcd/store/index/key_range.h"
#include "etcd/wire/reply.h"

namespace quorate::etcd::store {
namespace {

using wire::RangeRequest;

constexpr std::size_t kRunItems = 4096;        ///< items sorted in one step
constexpr std::size_t kBatchItems = 4096;      ///< maximum records in one read
constexpr std::size_t kBatchBytes = 1U << 20;  ///< a read stops after the record that reaches this size
constexpr char kPairTag = 0x12;                // RangeResponse.kvs
constexpr std::size_t kFlagBytes = 1;          // size of the flag byte before the KeyValue in a record's value

}  // namespace

RangeScan::RangeScan(Source source, RangeCountCache& count_cache, Buffer request, std::int64_t revision,
                     std::optional<std::int64_t> count)
    : source_(source), count_cache_(count_cache), bytes_(std::move(request)), revision_(revision), known_count_(count) {
  const bool is_read = wire::read_request(bytes_.view(), request_);
  QUORATE_ASSERT(is_read, "only a valid request begins a scan", bytes_.size());
}

void RangeScan::lose() {
  is_lost_ = true;
  items_.clear();
  merged_.clear();
  const std::shared_ptr<RangeScan> self = std::move(self_);
  if (const Callback<> waiting = std::exchange(waiting_, {})) {
    waiting();
  }
}

std::uint64_t RangeScan::held_bytes() const {
  return kEmptyBytes + (items_.size() + merged_.size()) * kBytesOfKey + value_bytes_;
}

VersionInfo RangeScan::info_of(const KeyEntry& entry) const {
  VersionInfo info;
  const bool exists = entry.find_at(revision_, info);
  QUORATE_ASSERT(exists, "the records of a scan stay readable until its end", revision_, entry.key());
  return info;
}

// ---- choosing and sorting keys ----------------------------------------------------------------------------------

group::WorkStatus RangeScan::prepare(group::Work& work, Callback<> ready) {
  const auto run_stage = [&] {
    const auto status_of = [](bool is_done) { return is_done ? group::WorkStatus::done : group::WorkStatus::paused; };
    switch (stage_) {
      case Stage::choose: return status_of(choose(work));
      case Stage::sort_runs: return sort_runs(work, ready);
      case Stage::merge_runs: return status_of(merge_runs(work));
      case Stage::find_leases: return find_leases(work, ready);
      default: return status_of(measure(work));
    }
  };
  while (!is_lost_ && stage_ != Stage::prepared) {
    if (const group::WorkStatus progress = run_stage(); progress != group::WorkStatus::done) {
      return progress;
    }
    stage_ = static_cast<Stage>(static_cast<std::uint8_t>(stage_) + 1);
  }
  return group::WorkStatus::done;
}

bool RangeScan::choose(group::Work& work) {
  const KeyRange range = key_range(request_.key, request_.range_end);
  // In key order, one key beyond the limit is enough to set `more`. In any other order, all keys are needed, because
  // any of them may sort first.
  std::size_t max = items_.max_size();
  if (request_.count_only) {
    max = 0;
  } else if (is_in_key_order(request_) && !has_filters(request_) && request_.limit > 0) {
    max = static_cast<std::size_t>(request_.limit) + 1;
  }
  KeyIndex::Cursor at = source_.index.lower_bound(next_key_.empty() ? range.from : ByteView(next_key_));
  for (; at.valid() && range.contains(at.entry().key()); at.next()) {
    if (known_count_ && items_.size() == max) {
      count_ = *known_count_;
      break;
    }
    const KeyEntry& entry = at.entry();
    if (work.is_used_up()) {
      next_key_.assign(entry.key());
      return false;
    }
    work.spend(1);
    VersionInfo info;
    if (!entry.find_at(revision_, info)) {
      continue;
    }
    ++count_;
    if (items_.size() < max && passes_filters(request_, info)) {
      items_.push_back({&entry, sort_number(request_.sort_target, info)});
    }
  }
  // The limit was reached. Cache the number of remaining keys, so that a request for the next page need not recount.
  if (max > 0 && items_.size() == max) {
    count_cache_.add(key_range(items_[max - 2].entry->key(), request_.range_end), revision_,
                     count_ - request_.limit + 1);
  }
  return true;
}

bool RangeScan::comes_before(const Item& a, const Item& b) const {
  const bool descends = request_.sort_order == RangeRequest::descend;
  if (request_.sort_target == RangeRequest::by_value) {
    const ByteView left = values_[static_cast<std::size_t>(a.number)].view();
    const ByteView right = values_[static_cast<std::size_t>(b.number)].view();
    return descends ? right < left : left < right;
  }
  return descends ? b.number < a.number : a.number < b.number;
}

/// Sorts the items in runs of kRunItems, one run at a time. When sorting by value, it first reads the run's values.
group::WorkStatus RangeScan::sort_runs(group::Work& work, Callback<> ready) {
  if (request_.sort_target == RangeRequest::by_key) {
    return group::WorkStatus::done;
  }
  while (sorted_runs_ * kRunItems < items_.size()) {
    const std::size_t begin = sorted_runs_ * kRunItems;
    const std::size_t end = std::min(begin + kRunItems, items_.size());
    while (request_.sort_target == RangeRequest::by_value && values_.size() < end) {
      if (batch_.begin == batch_.end) {
        begin_batch(values_.size(), end, [this](std::size_t i) -> const KeyEntry& { return *items_[i].entry; });
      }
      if (batch_.is_fetching) {
        waiting_ = ready;
        return group::WorkStatus::pending;
      }
      if (is_lost_) {
        return group::WorkStatus::done;
      }
      for (const Buffer& record : batch_.records) {
        items_[values_.size()].number = static_cast<std::int64_t>(values_.size());
        values_.push_back(record.slice_of(view_of(record).kv.value));
        value_bytes_ += sizeof(Buffer) + kRevisionKeyBytes + record.size();
        work.spend(record.size() / kBytesPerWork);
      }
      batch_ = {};
      if (work.is_used_up()) {
        return group::WorkStatus::paused;
      }
    }
    const auto first = items_.begin() + static_cast<std::ptrdiff_t>(begin);
    std::stable_sort(first, items_.begin() + static_cast<std::ptrdiff_t>(end),
                     [this](const Item& a, const Item& b) { return comes_before(a, b); });
    heads_.push_back(begin);
    heap_.push_back(sorted_runs_++);
    work.spend(end - begin);
    if (work.is_used_up()) {
      return group::WorkStatus::paused;
    }
  }
  return group::WorkStatus::done;
}

/// Merges the sorted runs and applies the limit. The merge is stable: equal items stay in key order, because the runs
/// are numbered in key order.
bool RangeScan::merge_runs(group::Work& work) {
  const auto comes_later = [this](std::size_t a, std::size_t b) {
    const Item& left = items_[heads_[a]];
    const Item& right = items_[heads_[b]];
    return comes_before(right, left) || (!comes_before(left, right) && b < a);
  };
  if (merged_.empty()) {
    std::ranges::make_heap(heap_, comes_later);
  }
  while (!heap_.empty()) {
    if (work.is_used_up()) {
      return false;
    }
    work.spend(1);
    std::ranges::pop_heap(heap_, comes_later);
    const std::size_t run = heap_.back();
    merged_.push_back(items_[heads_[run]]);
    if (++heads_[run] < std::min((run + 1) * kRunItems, items_.size())) {
      std::ranges::push_heap(heap_, comes_later);
    } else {
      heap_.pop_back();
    }
  }
  if (!merged_.empty()) {
    items_.swap(merged_);
    merged_.clear();
    values_.clear();
    value_bytes_ = 0;
  }
  shown_ = items_.size();
  if (request_.limit > 0 && shown_ > static_cast<std::size_t>(request_.limit)) {
    shown_ = static_cast<std::size_t>(request_.limit);
    has_more_ = true;
  }
  return true;
}

/// Where items_ has the i-th key of the response. Descending key order is ascending order read backwards.
std::size_t RangeScan::shown_index(std::size_t i) const {
  const bool is_reversed = request_.sort_target == RangeRequest::by_key && request_.sort_order == RangeRequest::descend;
  return is_reversed ? items_.size() - 1 - i : i;
}

/// Keeps each lease in its item, because the key may get another version before it is sent.
group::WorkStatus RangeScan::find_leases(group::Work& work, Callback<> ready) {
  while (request_.keys_only && !is_lost_ && (lease_lookups_ < shown_ || !superseded_.empty())) {
    if (batch_.is_fetching) {
      waiting_ = ready;
      return group::WorkStatus::pending;
    }
    if (work.is_used_up()) {
      return group::WorkStatus::paused;
    }
    if (!batch_.records.empty()) {
      for (const Buffer& record : batch_.records) {
        items_[superseded_.back()].number = view_of(record).kv.lease;
        superseded_.pop_back();
        work.spend(1 + record.size() / kBytesPerWork);
      }
      batch_ = {};
    } else if (lease_lookups_ == shown_ || superseded_.size() == kBatchItems) {
      begin_batch(0, superseded_.size(), [this](std::size_t i) -> const KeyEntry& {
        return *items_[superseded_.rbegin()[static_cast<std::ptrdiff_t>(i)]].entry;
      });
    } else {
      const std::size_t index = shown_index(lease_lookups_++);
      Item& item = items_[index];
      item.number = item.entry->lease();
      if (!has_lease_in_index(*item.entry, info_of(*item.entry))) {
        superseded_.push_back(index);
      }
      work.spend(1);
    }
  }
  return group::WorkStatus::done;
}

wire::KeyValue RangeScan::shown_key(std::size_t i) const {
  const Item& item = items_[shown_index(i)];
  return key_only(*item.entry, info_of(*item.entry), item.number);
}

std::size_t RangeScan::pair_size(std::size_t i) const {
  return request_.keys_only ? wire::key_value_size(shown_key(i)) : pair_size_of(info_of(shown(i)).at.size_bytes);
}

bool RangeScan::measure(group::Work& work) {
  for (; measured_ < shown_; ++measured_) {
    if (work.is_used_up()) {
      return false;
    }
    work.spend(1);
    const std::size_t size = pair_size(measured_);
    size_bytes_ += 1 + codec::varint_size(size) + size;
  }
  size_bytes_ += wire::encode_reply(wire::RangeFields{.more = has_more_, .count = count_}).size();
  return true;
}

// ---- records ----------------------------------------------------------------------------------------------------

/// Starts reading the records of the items from `begin` on. Records in memory are available immediately; the rest are
/// fetched in one engine read.
template <class EntryOf>
void RangeScan::begin_batch(std::size_t begin, std::size_t limit, EntryOf entry_of) {
  batch_ = {.begin = begin, .end = begin};
  for (std::size_t bytes = 0; batch_.end < limit && batch_.end - begin < kBatchItems && bytes < kBatchBytes;
       ++batch_.end) {
    const Version at = info_of(entry_of(batch_.end)).at;
    bytes += at.size_bytes;
    Buffer& record = batch_.records.emplace_back();
    if (const Buffer* block = source_.recent.find(at.revision())) {
      record = block->slice(kRevisionKeyBytes, block->size() - kRevisionKeyBytes);
    } else {
      batch_.missing.emplace_back(at.revision(), batch_.end - begin);
    }
  }
  if (batch_.missing.empty()) {
    return;
  }
  std::ranges::sort(batch_.missing);
  std::vector<Buffer> keys;
  keys.reserve(batch_.missing.size());
  for (const auto& [at, place] : batch_.missing) {
    const RevisionKey key = source_.keys.revision(at);
    keys.push_back(Buffer::copy_of({key.data(), key.size()}));
  }
  batch_.is_fetching = true;
  self_ = shared_from_this();
  source_.records.read_async(std::move(keys), Callback<Result<env::RecordValues>>::to<&RangeScan::on_records>(this));
}

void RangeScan::on_records(std::uint64_t, Result<env::RecordValues> values) {
  const std::shared_ptr<RangeScan> self = std::move(self_);
  batch_.is_fetching = false;
  if (!values || values->size() != batch_.missing.size()) {
    is_lost_ = true;
  } else {
    for (std::size_t i = 0; i < values->size(); ++i) {
      batch_.records[batch_.missing[i].second] = std::move((*values)[i]);
    }
  }
  if (const Callback<> waiting = std::exchange(waiting_, {})) {
    waiting();
  }
}

group::WorkStatus RangeScan::read(Buffer& chunk, Callback<> ready) {
  const auto entry_of = [this](std::size_t i) -> const KeyEntry& { return shown(i); };
  const bool needs_batch = batch_.begin == batch_.end && sent_ < shown_;
  if (!request_.keys_only && !is_lost_ && needs_batch) {
    begin_batch(sent_, shown_, entry_of);
  }
  if (batch_.is_fetching && !is_lost_) {
    waiting_ = ready;
    return group::WorkStatus::pending;
  }
  if (is_lost_) {
    return group::WorkStatus::done;
  }
  std::string out;
  // A chunk is charged by its size, so it must not have much spare capacity.
  std::size_t capacity = 2 * codec::kMaxVarintBytes;
  for (const Buffer& record : batch_.records) {
    capacity += codec::varint_size(record.size()) + record.size();
  }
  out.reserve(capacity);
  const std::size_t end = request_.keys_only ? std::min(sent_ + kBatchItems, shown_) : batch_.end;
  for (; sent_ < end && (!request_.keys_only || out.size() < kBatchBytes); ++sent_) {
    const std::size_t size = pair_size(sent_);
    out.push_back(kPairTag);
    codec::append_varint(out, size);
    if (request_.keys_only) {
      out.resize(out.size() + size);
      wire::write_key_value(out.data() + out.size() - size, shown_key(sent_));
    } else {
      const ByteView pair = batch_.records[sent_ - batch_.begin].view().substr(kFlagBytes);
      QUORATE_ASSERT(pair.size() == size, "the index knows the size of each record", sent_, pair.size(), size);
      out.append(pair);
    }
  }
  batch_ = {};
  if (sent_ == shown_) {
    out.append(wire::encode_reply(wire::RangeFields{.more = has_more_, .count = count_}).view());
  }
  chunk = request_.keys_only ? Buffer::copy_of(out) : Buffer::adopt(std::move(out));
  return group::WorkStatus::done;
}

}  // namespace quorate::etcd::store
