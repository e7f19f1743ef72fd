#include "etcd/service/cost/request_estimate.h"

#include <algorithm>

#include "codec/proto_fields.h"
#include "etcd/service/cost/memory_estimate.h"
#include "etcd/wire/field_numbers.h"
#include "etcd/wire/reply.h"
#include "etcd/wire/request.h"

namespace quorate::etcd {
namespace {

/// Sorting by value holds a batch of values, so only a few such reads may start together.
constexpr Duration kCostOfSortByValue = admission::kMaxScanCharge;

struct TxnSurvey {
  const store::Store& store;
  MemoryEstimate* memory = nullptr;  ///< optional
  ByteView key{};
  std::uint64_t work = 0;
  std::uint64_t read_intervals = 0;
  std::uint64_t visits_left = 16'384;  ///< keys whose sizes may still be looked up
  bool writes = false;
  bool sorts_by_value = false;

  void add(const wire::TxnRequest& txn) {
    wire::CompareRequest compare;
    for (wire::TxnFields list = txn.compares(); list.next(compare);) {
      note_key(compare.key);
      add_scan(compare.key, compare.range_end, compare.target == wire::CompareRequest::value);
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
    if (memory != nullptr && op.kind != Kind::txn) {
      memory->add(op);
    }
    if (op.kind == Kind::txn) {
      add(op.txn);
    } else if (op.kind == Kind::range) {
      note_key(op.range.key);
      const bool by_value = op.range.sort_target == wire::RangeRequest::by_value;
      sorts_by_value = sorts_by_value || by_value;
      // Locks read one key of an interval in each transaction, so the first two intervals count as cheap.
      if (!op.range.range_end.empty() && (++read_intervals > 2 || by_value)) {
        add_scan(op.range.key, op.range.range_end, by_value);
      }
    } else if (op.kind != Kind::none) {
      note_key(op.kind == Kind::put ? op.put.key : op.delete_range.key);
      writes = true;
    }
  }
  /// Stops counting above the budget, so that estimating stays cheap.
  void add_scan(ByteView from, ByteView range_end, bool reads_values) {
    if (range_end.empty()) {
      work += reads_values ? store.record_bytes(from) / kBytesPerWork : 0;
    } else if (work < kDefaultCommandBudget.work) {
      const auto [keys, bytes] = store.measure(from, range_end, reads_values ? visits_left : 0);
      visits_left -= reads_values ? std::min(visits_left, keys) : 0;
      work += reads_values ? keys * kWorkOfRead + bytes / kBytesPerWork : keys;
    }
  }
  void note_key(ByteView next) { key = key.empty() ? next : key; }
};

template <class Message>
RequestEstimate estimate_with_previous(ByteView request, const store::Store& store) {
  MemoryEstimate memory(store);
  memory.add_encoded<Message>(request);
  RequestEstimate estimate = estimate_write(request, store);
  estimate.response_bytes =
      std::min<std::uint64_t>(memory.record_bytes(), wire::kReplyChunkBytes);  // then it is streamed
  return estimate;
}

}  // namespace

RequestEstimate estimate_range(ByteView request, const store::Store& /*store*/) {
  using Field = wire::numbers::RangeRequest;
  ByteView key;
  ByteView range_end;
  std::int64_t sort_target = 0;
  (void)codec::read_fields<Field::kKey, Field::kRangeEnd, Field::kSortTarget>(request, key, range_end, sort_target);
  Duration base = admission::kCostOfScan;
  if (range_end.empty()) {
    base = admission::kCostOfRead;
  } else if (static_cast<std::int32_t>(sort_target) == wire::RangeRequest::by_value) {
    base = kCostOfSortByValue;
  }
  return {base + admission::cost_of({.read_bytes = request.size()}), !range_end.empty(), key};
}

RequestEstimate estimate_write(ByteView request, const store::Store& /*store*/) {
  codec::FieldReader field(request);
  return {.cost = admission::kCostOfWrite + admission::cost_of({.written_bytes = request.size()}),
          .key = field.next() && field.is_bytes(wire::numbers::PutRequest::kKey) ? field.bytes() : ByteView()};
}

RequestEstimate estimate_put(ByteView request, const store::Store& store) {
  return estimate_with_previous<wire::PutRequest>(request, store);
}

RequestEstimate estimate_delete_range(ByteView request, const store::Store& store) {
  return estimate_with_previous<wire::DeleteRangeRequest>(request, store);
}

/// Assumes that all comparisons and both branches run, because all later writes wait for a transaction.
RequestEstimate estimate_txn(ByteView request, const store::Store& store) {
  MemoryEstimate memory(store);
  TxnSurvey survey{store, &memory};
  if (wire::TxnRequest txn; wire::read_request(request, txn)) {
    survey.add(txn);
  }
  const std::uint64_t work = std::min(survey.work, kDefaultCommandBudget.work);
  const Duration base = survey.sorts_by_value ? kCostOfSortByValue : admission::kCostOfWrite;
  return {.cost = base + admission::cost_of({.written_bytes = request.size(), .work = work}),
          .is_scan = !survey.writes,
          .key = survey.key,
          .work = work,
          .response_bytes = survey.writes ? memory.record_bytes() : 0};
}

std::uint64_t estimate_txn_work(ByteView request, const store::Store& store) {
  TxnSurvey survey{store};
  if (wire::TxnRequest txn; wire::read_request(request, txn)) {
    survey.add(txn);
  }
  return std::min(survey.work, kDefaultCommandBudget.work);
}

RequestEstimate estimate_list(ByteView /*request*/, const store::Store& /*store*/) {
  return {.cost = admission::kCostOfRead, .is_scan = true};
}

RequestEstimate estimate_role_get(ByteView request, const store::Store& store) {
  ByteView name;
  (void)codec::read_fields<wire::numbers::AuthRoleGetRequest::kRole>(request, name);
  auth::Request role;
  role.name = name;
  Buffer body;
  (void)store.auth().read(auth::Operation::role_get, role, body);
  return {.cost = admission::kCostOfRead + admission::cost_of({.read_bytes = body.size()}),
          .response_bytes = body.size()};
}

}  // namespace quorate::etcd
