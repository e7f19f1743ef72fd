#include <compare>

#include "base/assert.h"
#include "base/injected_bug.h"
#include "etcd/store/store_impl.h"
#include "etcd/store/txn_walk.h"

namespace quorate::kv {
namespace {

using codec::CompareRequest;
using codec::RequestOp;

/// An unknown result is always true, because an unknown target compares equal. These are etcd's default branches.
bool holds(std::int32_t result, std::strong_ordering order) {
  switch (result) {
    case CompareRequest::equal: return order == 0;
    case CompareRequest::not_equal: return order != 0;
    case CompareRequest::greater: return order > 0;
    case CompareRequest::less: return order < 0;
    default: return true;
  }
}

}  // namespace

// ---- compare --------------------------------------------------------------------------------------------------

bool StoreImpl::compare_entry(const CompareRequest& request, const KeyEntry* entry) {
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
  if (entry == nullptr || !read_value(entry->latest(), record)) {
    return false;  // a missing key has no value to compare
  }
  const Result<RecordView> view = read_record(record.view());
  QUORATE_ASSERT(view.has_value(), "a record of the engine is readable", record.size());
  const ByteView wanted = request.operand_of == CompareRequest::value ? request.operand_value : ByteView();
  return holds(request.result, view->kv.value <=> wanted);
}

bool StoreImpl::compare(const CompareRequest& request) {
  const KeyRange range = key_range(request.key, request.range_end);
  if (range.single) {
    return compare_entry(request, find_live(request.key));
  }
  std::vector<KeyEntry*> keys;
  live_keys(range, keys);
  if (keys.empty()) {
    return compare_entry(request, nullptr);
  }
  bool result = true;
  for (const KeyEntry* entry : keys) {  // all of them, so that all missing values are fetched at once
    result = compare_entry(request, entry) && result;
    if (!result && reader().complete()) {
      return false;
    }
  }
  return result;
}

bool StoreImpl::all_true(codec::TxnFields compares) {
  bool result = true;
  CompareRequest request;
  while (compares.next(request)) {
    result = compare(request) && result;
    if (!result && reader().complete()) {
      return false;
    }
  }
  return result;
}

/// All compares, also those of nested transactions, see the state before the whole transaction.
void StoreImpl::choose_path(const codec::TxnRequest& txn, std::vector<bool>& branches) {
  const bool succeeded = all_true(txn.compares());
  branches.push_back(succeeded);
  RequestOp op;
  for (codec::TxnFields ops = txn.branch(succeeded); ops.next(op);) {
    if (op.kind == RequestOp::Kind::txn) {
      choose_path(op.txn, branches);
    }
  }
}

// ---- check ----------------------------------------------------------------------------------------------------

Failure StoreImpl::check_path(const codec::TxnRequest& txn, TxnPath& path) const {
  RequestOp op;
  for (codec::TxnFields ops = txn.branch(path.take()); ops.next(op);) {
    Failure failure = Failure::none;
    switch (op.kind) {
      case RequestOp::Kind::range:
        if (op.range.revision > revision_) {
          failure = Failure::future_revision;
        } else if (op.range.revision != 0 && op.range.revision < compact_revision_) {
          failure = Failure::compacted;
        }
        break;
      case RequestOp::Kind::put:
        if (op.put.key.empty()) {
          failure = Failure::empty_key;
        } else if ((op.put.ignore_value || op.put.ignore_lease) && find_live(op.put.key) == nullptr) {
          failure = Failure::key_not_found;
        } else if (op.put.lease != 0 && !leases_.contains(op.put.lease)) {
          failure = Failure::lease_not_found;
        }
        break;
      case RequestOp::Kind::txn: failure = check_path(op.txn, path); break;
      case RequestOp::Kind::delete_range:
      case RequestOp::Kind::none: break;
    }
    if (failure != Failure::none) {
      return failure;
    }
  }
  return Failure::none;
}

// ---- change ---------------------------------------------------------------------------------------------------

bool StoreImpl::apply_put(const codec::PutRequest& request, bool wants_reply, Buffer& previous) {
  const KeyEntry* entry = nullptr;
  if (request.ignore_value || request.ignore_lease || request.prev_kv) {
    entry = find_live(request.key);
  }
  if (entry != nullptr && (request.ignore_value || (request.prev_kv && wants_reply)) &&
      !read_value(entry->latest(), previous)) {
    return false;
  }
  ByteView value = request.value;
  if (request.ignore_value && entry != nullptr) {
    const Result<RecordView> view = read_record(previous.view());
    QUORATE_ASSERT(view.has_value(), "a record of the engine is readable", previous.size());
    value = view->kv.value;
  }
  put(request.key, value, request.ignore_lease && entry != nullptr ? entry->lease() : request.lease);
  return true;
}

/// While the previous value of one put is being fetched, those of the following puts are requested too.
void StoreImpl::fetch_ahead(codec::TxnFields ops, bool wants_reply) {
  RequestOp op;
  while (ops.next(op)) {
    const bool reads = op.kind == RequestOp::Kind::put && (op.put.ignore_value || (op.put.prev_kv && wants_reply));
    const KeyEntry* entry = reads ? find_live(op.put.key) : nullptr;
    if (Buffer ignored; entry != nullptr) {
      (void)read_value(entry->latest(), ignored);
    }
  }
}

/// Runs the current operation, or continues it.
state::Execution StoreImpl::run_op(Task& task) {
  TxnRun& run = *task.txn;
  const RequestOp& op = run.op;
  codec::TxnReplyWriter& reply = run.frames.back().reply;
  switch (op.kind) {
    case RequestOp::Kind::range: return apply_range(op.range, task, reply);
    case RequestOp::Kind::put: {
      Buffer previous;
      if (!apply_put(op.put, task.wants_reply, previous)) {
        fetch_ahead(run.frames.back().ops, task.wants_reply);
        return state::Execution::pending;
      }
      if (task.wants_reply) {
        reply.add_put(op.put.prev_kv && !previous.empty() ? previous.view().substr(1) : ByteView(), visible_revision());
      }
      return state::Execution::done;
    }
    case RequestOp::Kind::delete_range: {
      const state::Execution execution = erase_range(op.delete_range, task.wants_reply, task.deletion);
      if (execution == state::Execution::done) {
        const Deletion deletion = std::exchange(task.deletion, {});
        if (task.wants_reply) {
          const std::vector<ByteView> kvs = pairs_of(deletion.previous);
          reply.add(codec::DeleteRangeFields{.deleted = deletion.deleted, .prev_kvs = kvs}, visible_revision());
        }
      }
      return execution;
    }
    case RequestOp::Kind::txn: {
      const bool succeeded = run.path.take();
      run.frames.push_back({op.txn.branch(succeeded), succeeded, {}});
      return state::Execution::done;
    }
    case RequestOp::Kind::none:
      if (task.wants_reply) {
        reply.add_none();
      }
      return state::Execution::done;
  }
  QUORATE_UNREACHABLE("an operation of an unknown kind", static_cast<int>(op.kind));
}

/// Runs the operations in order, with nested transactions at their place. Continues where the last call stopped.
state::Execution StoreImpl::run_ops(Task& task) {
  TxnRun& run = *task.txn;
  while (true) {
    if (!run.has_op && !run.frames.back().ops.next(run.op)) {
      if (run.frames.size() == 1) {
        return state::Execution::done;
      }
      const TxnFrame ended = std::move(run.frames.back());
      run.frames.pop_back();
      if (task.wants_reply) {
        run.frames.back().reply.add_txn(ended.reply, ended.succeeded);
      }
      continue;
    }
    run.has_op = true;
    if (const state::Execution execution = run_op(task); execution != state::Execution::done) {
      return execution;
    }
    run.has_op = false;
    run.ranges += run.op.kind == RequestOp::Kind::range ? 1 : 0;
    run.deletes += run.op.kind == RequestOp::Kind::delete_range ? 1 : 0;
    run.ops += run.op.kind == RequestOp::Kind::txn ? 0 : 1;
    work_->spend(1);
    if (work_->is_used_up()) {
      return state::Execution::paused;
    }
  }
}

state::Execution StoreImpl::run_txn(Task& task) {
  codec::TxnRequest txn;
  if (task.txn == nullptr) {
    if (!codec::read_request(task.command.request, txn)) {
      task.reply.failure = Failure::malformed;
      return state::Execution::done;
    }
    auto run = std::make_unique<TxnRun>();
    choose_path(txn, run->path.branches);
    if (!reader().complete()) {
      return state::Execution::pending;  // a compare needs a value that is being fetched
    }
    task.reply.failure = check_path(txn, run->path);
    if (task.reply.failure != Failure::none) {
      return state::Execution::done;
    }
    run->path.at = 0;
    const bool succeeded = run->path.take();
    run->frames.push_back({txn.branch(succeeded), succeeded, {}});
    task.txn = std::move(run);
  }
  if (const state::Execution execution = run_ops(task); execution != state::Execution::done) {
    return execution;
  }
  stats_.ranges += task.txn->ranges;
  stats_.deletes += task.txn->deletes;
  stats_.txns += task.txn->ops > 1 ? 1 : 0;
  bool succeeded = task.txn->path.branches[0];
  if (QUORATE_INJECTED_BUG(txn_compare_after_change) && codec::read_request(task.command.request, txn)) {
    succeeded = all_true(txn.compares());
  }
  if (task.wants_reply) {
    task.reply.body = task.txn->frames[0].reply.finish(succeeded);
  }
  return state::Execution::done;
}

/// This reads the newest versions, which a command in progress may be changing. Then it waits for the end of that
/// command.
state::Execution StoreImpl::read_txn(ByteView bytes, Reply& reply, Callback<> ready) {
  reply = Reply{.revision = revision_};
  if (changes_ > 0) {
    after_command_.push_back(ready);
    return state::Execution::pending;
  }
  Task task{.wants_reply = true, .bound = {limits_.max_read_keys, limits_.max_read_bytes}};
  task.command.request = bytes;
  state::Work work;
  work_ = &work;
  reader_.begin(true);
  const bool is_large = run_txn(task) == state::Execution::paused;
  QUORATE_ASSERT(changes_ == 0, "a transaction of reads changes nothing", changes_);
  const state::Execution execution = reader_.finish(ready);
  if (is_large && execution == state::Execution::done) {
    large_txn_ = task.txn->path.branches;
    return state::Execution::paused;
  }
  reply.failure = task.reply.failure;
  reply.body = std::move(task.reply.body);
  return execution;
}

std::shared_ptr<RangeWalk> StoreImpl::walk_txn(Buffer bytes) {
  return std::make_shared<TxnWalk>(std::move(bytes), large_txn_, revision_,
                                   [this](Buffer range) { return walk(std::move(range)); });
}

}  // namespace quorate::kv
