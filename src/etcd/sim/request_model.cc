#include "etcd/sim/request_model.h"

#include <algorithm>
#include <array>
#include <compare>
#include <vector>

#include "codec/field_writer.h"

namespace quorate::sim {
namespace {

std::string encode_pair(const KeyValue& kv) {
  codec::FieldWriter out;
  out.bytes(1, kv.key).number_if_set(2, kv.create_revision).number_if_set(3, kv.mod_revision);
  return out.number_if_set(4, kv.version).bytes_if_set(5, kv.value).number_if_set(6, kv.lease).take();
}

std::vector<KeyValue> pairs_in(const KeyVersions::State& state, ByteView from, ByteView end) {
  std::vector<KeyValue> pairs;
  for (const auto& [key, kv] : state) {
    if (in_range(key, from, end)) {
      pairs.push_back(kv);
    }
  }
  return pairs;
}

bool sorts_before(std::int32_t target, const KeyValue& a, const KeyValue& b) {
  switch (target) {
    case etcd::wire::RangeRequest::by_version: return a.version < b.version;
    case etcd::wire::RangeRequest::by_create: return a.create_revision < b.create_revision;
    case etcd::wire::RangeRequest::by_mod: return a.mod_revision < b.mod_revision;
    case etcd::wire::RangeRequest::by_value: return a.value < b.value;
    default: return a.key < b.key;
  }
}

}  // namespace

std::string RequestModel::run(const etcd::wire::RangeRequest& request) {
  if (request.revision > revision_) {
    fail(etcd::store::Failure::future_revision);
  }
  std::vector<KeyValue> pairs =
      pairs_in(request.revision == 0 ? state_ : versions_.state_at(request.revision), request.key, request.range_end);
  const std::size_t count = pairs.size();
  const std::size_t limit = request.limit == 0 ? count : static_cast<std::size_t>(request.limit);
  const bool has_filters = request.min_mod_revision != 0 || request.max_mod_revision != 0 ||
                           request.min_create_revision != 0 || request.max_create_revision != 0;
  if (request.sort_order == etcd::wire::RangeRequest::none && !has_filters) {
    pairs.resize(std::min(count, limit + 1));
  }
  std::erase_if(pairs, [&](const KeyValue& kv) {
    const bool is_too_old =
        kv.mod_revision < request.min_mod_revision || kv.create_revision < request.min_create_revision;
    const bool is_too_new = (request.max_mod_revision != 0 && kv.mod_revision > request.max_mod_revision) ||
                            (request.max_create_revision != 0 && kv.create_revision > request.max_create_revision);
    return request.count_only || is_too_old || is_too_new;
  });
  std::ranges::stable_sort(pairs, [&](const KeyValue& a, const KeyValue& b) {
    return request.sort_order == etcd::wire::RangeRequest::descend ? sorts_before(request.sort_target, b, a)
                                                                   : sorts_before(request.sort_target, a, b);
  });
  const bool more = pairs.size() > limit;
  pairs.resize(std::min(pairs.size(), limit));
  codec::FieldWriter out;
  for (const KeyValue& kv : pairs) {
    out.bytes(2, encode_pair(request.keys_only
                                 ? KeyValue{kv.key, "", kv.create_revision, kv.mod_revision, kv.version, kv.lease}
                                 : kv));
  }
  return out.number_if_set(3, more).number_if_set(4, count).take();
}

std::string RequestModel::run(const etcd::wire::PutRequest& request) {
  const std::string key(request.key);
  const bool exists = state_.contains(key);
  if (!exists && (request.ignore_value || request.ignore_lease)) {
    fail(etcd::store::Failure::key_not_found);
  }
  KeyValue& kv = state_[key];
  const std::string previous = exists && request.prev_kv ? encode_pair(kv) : "";
  kv = KeyValue{.key = key,
                .value = request.ignore_value ? kv.value : std::string(request.value),
                .create_revision = exists ? kv.create_revision : revision_ + 1,
                .mod_revision = revision_ + 1,
                .version = kv.version + 1,
                .lease = request.ignore_lease ? kv.lease : request.lease};
  changes_.push_back({false, key, kv.value, kv.create_revision, kv.version, kv.lease});
  return codec::FieldWriter().bytes_if_set(2, previous).take();
}

std::string RequestModel::run(const etcd::wire::DeleteRangeRequest& request) {
  const std::vector<KeyValue> pairs = pairs_in(state_, request.key, request.range_end);
  codec::FieldWriter out;
  out.number_if_set(2, pairs.size());
  for (const KeyValue& kv : pairs) {
    out.bytes_if_set(3, request.prev_kv ? encode_pair(kv) : "");
    state_.erase(kv.key);
    changes_.push_back({.is_erase = true, .key = kv.key});
  }
  return out.take();
}

bool RequestModel::holds(const etcd::wire::CompareRequest& compare) const {
  const bool is_of_value = compare.target == etcd::wire::CompareRequest::value;
  const auto holds_for = [&](const KeyValue& kv) {
    const std::array<std::int64_t, 5> by_target = {kv.version, kv.create_revision, kv.mod_revision, 0, kv.lease};
    const std::strong_ordering order = is_of_value
                                           ? ByteView(kv.value) <=> compare.operand_value
                                           : by_target.at(static_cast<std::size_t>(compare.target)) <=> compare.operand;
    const std::array by_result = {std::is_eq(order), std::is_gt(order), std::is_lt(order), std::is_neq(order)};
    return by_result.at(static_cast<std::size_t>(compare.result));
  };
  const std::vector<KeyValue> pairs = pairs_in(before_, compare.key, compare.range_end);
  return pairs.empty() ? !is_of_value && holds_for({}) : std::ranges::all_of(pairs, holds_for);
}

std::string RequestModel::run(const etcd::wire::TxnRequest& request) {
  using Kind = etcd::wire::RequestOp::Kind;
  bool succeeded = true;
  etcd::wire::CompareRequest compare;
  for (etcd::wire::TxnFields compares = request.compares(); compares.next(compare);) {
    succeeded = succeeded && holds(compare);
  }
  codec::FieldWriter out;
  out.number_if_set(2, succeeded);
  etcd::wire::RequestOp op;
  for (etcd::wire::TxnFields ops = request.branch(succeeded); ops.next(op);) {
    std::string fields;
    if (op.kind == Kind::range) {
      fields = run(op.range);
    } else if (op.kind == Kind::put) {
      fields = run(op.put);
    } else if (op.kind == Kind::txn) {
      fields = run(op.txn);
    } else {
      fields = run(op.delete_range);
    }
    const std::int64_t current_revision = revision_ + (changes_.empty() ? 0 : 1);
    const std::int64_t shown = op.kind == Kind::txn ? 0 : current_revision;
    const std::string header =
        codec::FieldWriter().bytes(1, codec::FieldWriter().number_if_set(3, shown).take()).take();
    out.bytes(3, codec::FieldWriter().bytes(static_cast<std::uint32_t>(op.kind), header + fields).take());
  }
  return out.take();
}

}  // namespace quorate::sim
