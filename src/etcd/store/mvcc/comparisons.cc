#include "etcd/store/mvcc/comparisons.h"

#include <compare>

namespace quorate::etcd::store {
namespace {

using wire::CompareRequest;

/// True if `order` satisfies the comparison operator `result`. An unknown operator is always true, as in etcd.
bool holds(std::int32_t result, std::strong_ordering order) {
  switch (result) {
    case CompareRequest::equal: return order == 0;
    case CompareRequest::not_equal: return order != 0;
    case CompareRequest::greater: return order > 0;
    case CompareRequest::less: return order < 0;
    default: return true;
  }
}

/// Evaluates a comparison from a key's metadata, which is all zero for a missing key. Value comparisons get here only
/// for a missing key, and are false. An unknown target compares equal, as in etcd.
bool holds_for(const CompareRequest& request, const VersionInfo& info, std::int64_t lease) {
  const std::int64_t operand = request.operand_of == request.target ? request.operand : 0;
  switch (request.target) {
    case CompareRequest::version: return holds(request.result, info.version <=> operand);
    case CompareRequest::create: return holds(request.result, info.create_revision <=> operand);
    case CompareRequest::mod: return holds(request.result, info.at.main <=> operand);
    case CompareRequest::lease: return holds(request.result, lease <=> operand);
    case CompareRequest::value: return false;
    default: return holds(request.result, std::strong_ordering::equal);
  }
}

/// The first key from `at` on that is not in the range. A loop can stop there instead of checking each key against the
/// range.
KeyIndex::Cursor end_of_range(const KeyIndex& index, const KeyRange& range, KeyIndex::Cursor at) {
  if (range.open) {
    return index.select_live(index.live_count());
  }
  if (at.valid() && range.contains(at.entry().key())) {
    if (range.single) {
      at.next();
    } else {
      at = index.lower_bound(range.to);
    }
  }
  return at;
}

}  // namespace

group::WorkStatus Comparisons::run(const KeyIndex& index, View& view, group::Work& work) {
  while (!is_done_) {
    while (holds_ && (has_compare_ || compares_.next(compare_))) {
      has_compare_ = true;
      if (const group::WorkStatus progress = compare(index, view, work);
          progress != group::WorkStatus::done || exceeds_budget()) {
        return progress;
      }
      has_compare_ = has_found_key_ = false;
      next_key_.clear();
      unspent_keys_ += kKeysPerUnit / 4;  // charge for the index lookup
      if (spend(work)) {
        return group::WorkStatus::paused;
      }
    }
    branches_.push_back(holds_);
    ops_ = txn_.branch(holds_);
    is_done_ = !find_nested();
  }
  return group::WorkStatus::done;
}

bool Comparisons::find_nested() {
  wire::RequestOp op;
  while (true) {
    while (ops_.next(op)) {
      if (op.kind == wire::RequestOp::Kind::txn) {
        outer_ops_.push_back(ops_);
        txn_ = op.txn;
        compares_ = txn_.compares();
        holds_ = true;
        return true;
      }
    }
    if (outer_ops_.empty()) {
      return false;
    }
    ops_ = outer_ops_.back();
    outer_ops_.pop_back();
  }
}

bool Comparisons::spend(group::Work& work) {
  if (unspent_keys_ < kKeysPerUnit) {
    return false;
  }
  work.spend(unspent_keys_ / kKeysPerUnit);
  unspent_keys_ %= kKeysPerUnit;
  return work.is_used_up();
}

group::WorkStatus Comparisons::compare(const KeyIndex& index, View& view, group::Work& work) {
  const KeyRange range = key_range(compare_.key, compare_.range_end);
  KeyIndex::Cursor at = index.lower_bound(next_key_.empty() ? range.from : ByteView(next_key_));
  // A command must not spend time on deleted keys: it cannot be charged for them, because each replica compacts them at
  // its own pace.
  const auto entry_at = [&index, skips = view.is_newest(revision_) && !range.single](KeyIndex::Cursor& cursor) {
    if (skips) {
      index.skip_dead(cursor);
    }
    return cursor.valid() ? &cursor.entry() : nullptr;
  };
  KeyIndex::Cursor after = end_of_range(index, range, at);
  const KeyEntry* const end = entry_at(after);
  for (bool is_first = true; holds_ && !exceeds_budget() && entry_at(at) != end; at.next(), is_first = false) {
    const KeyEntry& entry = at.entry();
    if (!is_first && spend(work)) {
      next_key_.assign(entry.key());
      return group::WorkStatus::paused;
    }
    ++unspent_keys_;
    VersionInfo info;
    if (!entry.find_at(revision_, info)) {
      continue;
    }
    has_found_key_ = true;
    if (!compare_key(entry, info, view)) {
      next_key_.assign(entry.key());
      if (compare_.target == CompareRequest::value) {
        range.single ? fetch_following_values(index, view) : view.fetch_records(at, range, revision_);
      }
      (void)spend(work);
      return group::WorkStatus::pending;
    }
  }
  if (!has_found_key_) {
    holds_ = holds_for(compare_, {}, 0);
  }
  return group::WorkStatus::done;
}

bool Comparisons::compare_key(const KeyEntry& entry, const VersionInfo& info, View& view) {
  // The index stores only the lease of a key's latest version.
  const bool is_old_lease = compare_.target == CompareRequest::lease && entry.latest().main > revision_;
  if (compare_.target != CompareRequest::value && !is_old_lease) {
    holds_ = holds_for(compare_, info, entry.lease());
    meter_.charge({.work = 1});
    return true;
  }
  Buffer record;
  if (!view.read_value(info.at, record)) {
    return false;
  }
  unspent_keys_ += kKeysPerUnit * (1 + record.size() / kBytesPerUnit);
  meter_.charge({.work = kWorkOfRead + info.at.size_bytes / kBytesPerWork});
  const wire::KeyValue pair = view_of(record).kv;
  const ByteView wanted = compare_.operand_of == CompareRequest::value ? compare_.operand_value : ByteView();
  holds_ = is_old_lease ? holds_for(compare_, info, pair.lease) : holds(compare_.result, pair.value <=> wanted);
  return true;
}

/// Prefetches the values of the following comparisons, so that their disk reads overlap.
void Comparisons::fetch_following_values(const KeyIndex& index, View& view) const {
  CompareRequest request;
  std::size_t bytes = 0;
  for (wire::TxnFields following = compares_; bytes < View::kFetchBytes && following.next(request);) {
    const KeyEntry* entry = request.target == CompareRequest::value ? index.find(request.key) : nullptr;
    if (VersionInfo info; entry != nullptr && entry->find_at(revision_, info)) {
      Buffer ignored;
      (void)view.read_value(info.at, ignored);
      bytes += info.at.size_bytes;
    }
  }
}

}  // namespace quorate::etcd::store
