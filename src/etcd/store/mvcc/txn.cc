#include "etcd/store/mvcc/txn.h"

#include <algorithm>
#include <compare>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/injected_bug.h"
#include "etcd/store/range_walk.h"

namespace quorate::kv {
namespace {

using codec::CompareRequest;
using codec::RequestOp;

/// An unknown target compares equal, and an unknown result is always true. etcd's `default` branches do the same.
bool holds(std::int32_t result, std::strong_ordering order) {
  switch (result) {
    case CompareRequest::equal: return order == 0;
    case CompareRequest::not_equal: return order != 0;
    case CompareRequest::greater: return order > 0;
    case CompareRequest::less: return order < 0;
    default: return true;
  }
}

/// Requests the records of the next live keys too, when one of them must be fetched anyway.
void fetch_live_records(View& view, KeyIndex::Cursor at, const KeyRange& range) {
  constexpr int kRecords = 1024;
  constexpr std::size_t kBytes = 8U << 20;
  std::size_t bytes = 0;
  for (int i = 0; i < kRecords && bytes < kBytes; ++i, at.next()) {
    at.skip_dead();
    if (!at.valid() || !range.contains(at.entry().key())) {
      return;
    }
    Buffer ignored;
    (void)view.read_value(at.entry().latest(), ignored);
    bytes += at.entry().latest().size_bytes;
  }
}

}  // namespace

bool apply_put(Mvcc& mvcc, View& view, const codec::PutRequest& request, bool wants_reply, Buffer& previous) {
  const KeyEntry* entry = nullptr;
  if (request.ignore_value || request.ignore_lease || request.prev_kv) {
    entry = mvcc.find_live(request.key);
  }
  if (entry != nullptr && (request.ignore_value || (request.prev_kv && wants_reply)) &&
      !view.read_value(entry->latest(), previous)) {
    return false;
  }
  const ByteView value = request.ignore_value && entry != nullptr ? view_of(previous).kv.value : request.value;
  mvcc.put(request.key, value, request.ignore_lease && entry != nullptr ? entry->lease() : request.lease);
  return true;
}

state::Execution Deletion::run(Mvcc& mvcc, View& view, const codec::DeleteRangeRequest& request, bool wants_reply,
                               state::Work& work) {
  const bool reads = request.prev_kv && wants_reply;
  const KeyRange range = key_range(request.key, request.range_end);
  KeyIndex::Cursor at = mvcc.index().lower_bound(next_key_.empty() ? range.from : ByteView(next_key_));
  for (at.skip_dead(); at.valid() && range.contains(at.entry().key()); at.skip_dead()) {
    KeyEntry& entry = at.entry();
    if (Buffer previous; reads) {
      if (!view.read_value(entry.latest(), previous)) {
        next_key_.assign(entry.key());
        fetch_live_records(view, at, range);
        return state::Execution::pending;
      }
      previous_.push_back(std::move(previous));
    }
    mvcc.erase(entry);
    ++deleted_;
    work.spend(1);
    if (work.is_used_up()) {
      next_key_.assign(entry.key());  // this key is deleted now, so the next call skips it
      return state::Execution::paused;
    }
  }
  return state::Execution::done;
}

codec::DeleteRangeFields Deletion::reply_fields() {
  pairs_.reserve(previous_.size());
  for (const Buffer& record : previous_) {
    pairs_.push_back(pair_of(record));
  }
  return {.deleted = deleted_, .prev_kvs = pairs_};
}

// ---- compare

bool Txn::compare_entry(const CompareRequest& request, const KeyEntry* entry) {
  const std::int64_t operand = request.operand_of == request.target ? request.operand : 0;
  switch (request.target) {
    case CompareRequest::version: return holds(request.result, (entry ? entry->version() : 0) <=> operand);
    case CompareRequest::create: return holds(request.result, (entry ? entry->create_revision() : 0) <=> operand);
    case CompareRequest::mod: return holds(request.result, (entry ? entry->latest().main : 0) <=> operand);
    case CompareRequest::lease: return holds(request.result, (entry ? entry->lease() : 0) <=> operand);
    case CompareRequest::value: break;
    default: return holds(request.result, std::strong_ordering::equal);
  }
  Buffer record;
  if (entry == nullptr || !view_.read_value(entry->latest(), record)) {
    return false;  // a missing key has no value to compare
  }
  const ByteView wanted = request.operand_of == CompareRequest::value ? request.operand_value : ByteView();
  return holds(request.result, view_of(record).kv.value <=> wanted);
}

bool Txn::compare(const CompareRequest& request) {
  const KeyRange range = key_range(request.key, request.range_end);
  if (range.single) {
    return compare_entry(request, mvcc_.find_live(request.key));
  }
  KeyIndex::Cursor at = mvcc_.index().lower_bound(range.from);
  at.skip_dead();
  const auto is_in_range = [&] { return at.valid() && range.contains(at.entry().key()); };
  if (!is_in_range()) {
    return compare_entry(request, nullptr);
  }
  bool result = true;
  for (; is_in_range(); at.next(), at.skip_dead()) {  // visits all keys, so that all missing values are fetched at once
    result = compare_entry(request, &at.entry()) && result;
    if (!result && view_.reader().complete()) {
      return false;
    }
  }
  return result;
}

bool Txn::all_true(codec::TxnFields compares) {
  bool result = true;
  CompareRequest request;
  while (compares.next(request)) {
    result = compare(request) && result;
    if (!result && view_.reader().complete()) {
      return false;
    }
  }
  return result;
}

/// All compares, also those of nested transactions, see the state before the whole transaction.
void Txn::choose_path(const codec::TxnRequest& txn) {
  const bool succeeded = all_true(txn.compares());
  branches_.push_back(succeeded);
  RequestOp op;
  for (codec::TxnFields ops = txn.branch(succeeded); ops.next(op);) {
    if (op.kind == RequestOp::Kind::txn) {
      choose_path(op.txn);
    }
  }
}

// ---- check

Failure Txn::check_path(const codec::TxnRequest& txn) {
  RequestOp op;
  for (codec::TxnFields ops = txn.branch(branches_[next_branch_++]); ops.next(op);) {
    Failure failure = Failure::none;
    switch (op.kind) {
      case RequestOp::Kind::range:
        if (op.range.revision > mvcc_.revision()) {
          failure = Failure::future_revision;
        } else if (op.range.revision != 0 && op.range.revision < mvcc_.compact_revision()) {
          failure = Failure::compacted;
        }
        break;
      case RequestOp::Kind::put:
        if (op.put.key.empty()) {
          failure = Failure::empty_key;
        } else if ((op.put.ignore_value || op.put.ignore_lease) && mvcc_.find_live(op.put.key) == nullptr) {
          failure = Failure::key_not_found;
        } else if (op.put.lease != 0 && !mvcc_.leases().contains(op.put.lease)) {
          failure = Failure::lease_not_found;
        }
        break;
      case RequestOp::Kind::txn: failure = check_path(op.txn); break;
      case RequestOp::Kind::delete_range:
      case RequestOp::Kind::none: break;
    }
    if (failure != Failure::none) {
      return failure;
    }
  }
  return Failure::none;
}

// ---- run

state::Execution Txn::run_range(const codec::RangeRequest& request, codec::TxnReplyWriter& reply) {
  if (!task_.wants_reply) {
    return state::Execution::done;
  }
  Selection selection;
  view_.select(request, bound_, selection);
  if (selection.is_large || (!request.keys_only && !is_within(bound_, selection.found))) {
    return state::Execution::paused;
  }
  const bool reads_all = has_filters(request) || !is_in_key_order(request);
  const std::size_t keys = reads_all ? static_cast<std::size_t>(selection.count) : selection.found.size();
  bound_.keys -= std::min(bound_.keys, keys);
  for (const Found& one : selection.found) {
    bound_.bytes -= std::min<std::size_t>(bound_.bytes, one.info.at.size_bytes);
  }
  const std::optional<codec::RangeFields> fields = view_.read_pairs(request, selection);
  if (!fields) {
    return state::Execution::pending;
  }
  reply.add(*fields, view_.revision());
  return state::Execution::done;
}

/// While the previous value of one put is being fetched, those of the following puts are requested too.
void Txn::fetch_ahead(codec::TxnFields ops) {
  RequestOp op;
  while (ops.next(op)) {
    const bool reads =
        op.kind == RequestOp::Kind::put && (op.put.ignore_value || (op.put.prev_kv && task_.wants_reply));
    const KeyEntry* entry = reads ? mvcc_.find_live(op.put.key) : nullptr;
    if (Buffer ignored; entry != nullptr) {
      (void)view_.read_value(entry->latest(), ignored);
    }
  }
}

/// Runs the current operation, or continues it.
state::Execution Txn::run_op(state::Work& work) {
  const RequestOp& op = op_;
  codec::TxnReplyWriter& reply = frames_.back().reply;
  switch (op.kind) {
    case RequestOp::Kind::range: return run_range(op.range, reply);
    case RequestOp::Kind::put: {
      Buffer previous;
      if (!apply_put(mvcc_, view_, op.put, task_.wants_reply, previous)) {
        fetch_ahead(frames_.back().ops);
        return state::Execution::pending;
      }
      if (task_.wants_reply) {
        reply.add_put(op.put.prev_kv ? pair_of(previous) : ByteView(), view_.revision());
      }
      return state::Execution::done;
    }
    case RequestOp::Kind::delete_range: {
      const state::Execution execution = deletion_.run(mvcc_, view_, op.delete_range, task_.wants_reply, work);
      if (execution == state::Execution::done) {
        if (task_.wants_reply) {
          reply.add(deletion_.reply_fields(), view_.revision());
        }
        deletion_ = {};
      }
      return execution;
    }
    case RequestOp::Kind::txn: enter(op.txn); return state::Execution::done;
    case RequestOp::Kind::none:
      if (task_.wants_reply) {
        reply.add_none();
      }
      return state::Execution::done;
  }
  QUORATE_UNREACHABLE("an operation of an unknown kind", static_cast<int>(op.kind));
}

/// Runs the operations in order, with nested transactions at their place. Continues where the last call stopped.
state::Execution Txn::run_ops(state::Work& work) {
  while (true) {
    if (!has_op_ && !frames_.back().ops.next(op_)) {
      if (frames_.size() == 1) {
        return state::Execution::done;
      }
      const Frame ended = std::move(frames_.back());
      frames_.pop_back();
      if (task_.wants_reply) {
        frames_.back().reply.add_txn(ended.reply, ended.succeeded);
      }
      continue;
    }
    has_op_ = true;
    if (const state::Execution execution = run_op(work); execution != state::Execution::done) {
      return execution;
    }
    has_op_ = false;
    ranges_ += op_.kind == RequestOp::Kind::range ? 1 : 0;
    deletes_ += op_.kind == RequestOp::Kind::delete_range ? 1 : 0;
    ops_ += op_.kind == RequestOp::Kind::txn ? 0 : 1;
    work.spend(1);
    if (work.is_used_up()) {
      return state::Execution::paused;
    }
  }
}

void Txn::enter(const codec::TxnRequest& txn) {
  const bool succeeded = branches_[next_branch_++];
  frames_.push_back({txn.branch(succeeded), succeeded, {}});
}

state::Execution Txn::run(state::Work& work) {
  codec::TxnRequest txn;
  if (frames_.empty()) {
    if (!codec::read_request(task_.command.request, txn)) {
      return task_.fail(Failure::malformed);
    }
    branches_.clear();
    choose_path(txn);
    if (!view_.reader().complete()) {
      return state::Execution::pending;  // a compare needs a value that is being fetched
    }
    if (const Failure failure = check_path(txn); failure != Failure::none) {
      return task_.fail(failure);
    }
    next_branch_ = 0;
    enter(txn);
  }
  if (const state::Execution execution = run_ops(work); execution != state::Execution::done) {
    return execution;
  }
  stats_.ranges += ranges_;
  stats_.deletes += deletes_;
  stats_.txns += ops_ > 1 ? 1 : 0;
  bool succeeded = branches_[0];
  if (QUORATE_INJECTED_BUG(txn_compare_after_change) && codec::read_request(task_.command.request, txn)) {
    succeeded = all_true(txn.compares());
  }
  if (task_.wants_reply) {
    task_.reply.body = frames_[0].reply.finish(succeeded);
  }
  return state::Execution::done;
}

}  // namespace quorate::kv
