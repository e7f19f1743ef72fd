#include "etcd/service/cost/memory_estimate.h"

#include <algorithm>

#include "etcd/store/range_scan.h"

namespace quorate::etcd {
namespace {

constexpr std::uint64_t kLargeRecordBytes = 1U << 20;

}  // namespace

store::Store::IntervalSize MemoryEstimate::measure(ByteView key, ByteView range_end, std::int64_t revision) {
  const bool is_past = revision > 0 && revision < store_.revision();
  if (range_end.empty()) {
    return {1, is_past ? kLargeRecordBytes : store_.record_bytes(key)};
  }
  if (is_past) {
    return {store_.memory_bytes() / sizeof(store::KeyEntry), store_.size_bytes()};  // deleted keys count too
  }
  const store::Store::IntervalSize size = store_.measure(key, range_end, visits_left_);
  visits_left_ -= size.keys <= visits_left_ ? size.keys : 0;
  return size;
}

void MemoryEstimate::add(const wire::RangeRequest& range) {
  scan_bytes_ += store::RangeScan::kEmptyBytes;
  if (range.count_only) {
    return;
  }
  const auto [keys, bytes] = measure(range.key, range.range_end, range.revision);
  const std::uint64_t shown = range.limit > 0 ? std::min(keys, static_cast<std::uint64_t>(range.limit)) : keys;
  const std::uint64_t shown_bytes = std::min(bytes, shown * 2 * kLargeRecordBytes);
  const std::uint64_t sorted_bytes =
      range.sort_target == wire::RangeRequest::by_value ? bytes + keys * sizeof(Buffer) : 0;
  const bool stops_at_limit = store::is_in_key_order(range) && !store::has_filters(range);
  const std::uint64_t copies = range.sort_target == wire::RangeRequest::by_key ? 1 : 2;
  record_bytes_ += std::max(shown_bytes, sorted_bytes);
  scan_bytes_ += copies * (stops_at_limit ? shown : keys) * store::RangeScan::kBytesOfKey + sorted_bytes;
}

void MemoryEstimate::add(const wire::PutRequest& put) {
  record_bytes_ += put.prev_kv ? store_.record_bytes(put.key) : 0;
}

void MemoryEstimate::add(const wire::DeleteRangeRequest& deletion) {
  record_bytes_ += deletion.prev_kv ? measure(deletion.key, deletion.range_end, 0).bytes : 0;
}

void MemoryEstimate::add(const wire::TxnRequest& txn) {
  wire::CompareRequest compare;
  std::uint64_t compared_bytes = 0;  // values are compared one batch at a time
  for (wire::TxnFields list = txn.compares(); compared_bytes < kLargeRecordBytes && list.next(compare);) {
    if (compare.target == wire::CompareRequest::value) {
      compared_bytes += std::min(measure(compare.key, compare.range_end, 0).bytes, kLargeRecordBytes);
    }
  }
  record_bytes_ += compared_bytes;
  scan_bytes_ += compared_bytes;
  for (const bool branch : {true, false}) {
    wire::RequestOp op;
    for (wire::TxnFields list = txn.branch(branch); list.next(op);) {
      add(op);
    }
  }
}

void MemoryEstimate::add(const wire::RequestOp& op) {
  switch (op.kind) {
    case wire::RequestOp::Kind::range: add(op.range); break;
    case wire::RequestOp::Kind::put: add(op.put); break;
    case wire::RequestOp::Kind::delete_range: add(op.delete_range); break;
    case wire::RequestOp::Kind::txn: add(op.txn); break;
    case wire::RequestOp::Kind::none: break;
  }
}

}  // namespace quorate::etcd
