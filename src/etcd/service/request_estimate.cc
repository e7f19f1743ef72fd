#include "etcd/service/request_estimate.h"

#include <algorithm>

#include "codec/proto_fields.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

/// Sorting by value holds a batch of values, so only a few such reads may start together.
constexpr Duration kCostOfSortByValue = service::ClientScheduler::kMaxScanCharge;
constexpr std::uint64_t kLargeValueBytes = 1U << 20;

struct TxnSurvey {
  const store::Store& store;
  ByteView key{};
  std::uint64_t work = 0;
  std::uint64_t read_intervals = 0;
  bool writes = false;
  bool sorts_by_value = false;

  void add(const wire::TxnRequest& txn) {
    wire::CompareRequest compare;
    for (wire::TxnFields list = txn.compares(); list.next(compare);) {
      note_key(compare.key);
      const std::uint64_t keys = count(compare.key, compare.range_end);
      work += keys;
      if (compare.target == wire::CompareRequest::value) {
        const std::uint64_t bytes = compare.range_end.empty() ? store.record_bytes(compare.key)
                                                              : std::min(store.size_bytes(), keys * kLargeValueBytes);
        work += bytes / kBytesPerWork;
      }
    }
    for (const bool branch : {true, false}) {
      wire::RequestOp op;
      for (wire::TxnFields list = txn.branch(branch); list.next(op);) {
        add(op);
      }
    }
  }
  void add(const wire::RequestOp& op) {
    using Kind = wire::RequestOp::Kind;
    if (op.kind == Kind::txn) {
      add(op.txn);
    } else if (op.kind == Kind::range) {
      note_key(op.range.key);
      sorts_by_value = sorts_by_value || op.range.sort_target == wire::RangeRequest::by_value;
      // Locks read one key of an interval in each transaction, so the first two intervals count as cheap.
      if (!op.range.range_end.empty() && ++read_intervals > 2) {
        work += count(op.range.key, op.range.range_end);
      }
    } else if (op.kind != Kind::none) {
      note_key(op.kind == Kind::put ? op.put.key : op.delete_range.key);
      writes = true;
    }
  }
  /// The keys in an interval. Stops counting above the budget, so that estimating stays cheap.
  [[nodiscard]] std::uint64_t count(ByteView from, ByteView range_end) const {
    return range_end.empty() || work >= kDefaultCommandBudget.work ? 0 : store.key_count_in(from, range_end);
  }
  void note_key(ByteView next) { key = key.empty() ? next : key; }
};

}  // namespace

RequestEstimate estimate_range(ByteView request, const store::Store& /*store*/) {
  ByteView key;
  ByteView range_end;
  std::int64_t sort_target = 0;
  (void)codec::read_fields<1, 2, 6>(request, key, range_end, sort_target);
  const Duration base = range_end.empty()                                                        ? service::kCostOfRead
                        : static_cast<std::int32_t>(sort_target) == wire::RangeRequest::by_value ? kCostOfSortByValue
                                                                                                 : service::kCostOfScan;
  return {base + service::cost_of({.read_bytes = request.size()}), !range_end.empty(), key};
}

RequestEstimate estimate_write(ByteView request, const store::Store& /*store*/) {
  codec::FieldReader field(request);
  return {.cost = service::kCostOfWrite + service::cost_of({.written_bytes = request.size()}),
          .key = field.next() && field.is_bytes(1) ? field.bytes() : ByteView()};
}

/// Assumes that all comparisons and both branches run, because all later writes wait for a transaction.
RequestEstimate estimate_txn(ByteView request, const store::Store& store) {
  TxnSurvey survey{store};
  if (wire::TxnRequest txn; wire::read_request(request, txn)) {
    survey.add(txn);
  }
  const std::uint64_t work = std::min(survey.work, kDefaultCommandBudget.work);
  const Duration base = survey.sorts_by_value ? kCostOfSortByValue : service::kCostOfWrite;
  return {.cost = base + service::cost_of({.written_bytes = request.size(), .work = work}),
          .is_scan = !survey.writes,
          .key = survey.key,
          .work = work};
}

RequestEstimate estimate_list(ByteView /*request*/, const store::Store& /*store*/) {
  return {.cost = service::kCostOfRead, .is_scan = true};
}

}  // namespace quorate::etcd
