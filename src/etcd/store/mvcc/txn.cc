#include "etcd/store/mvcc/txn.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "codec/varint.h"
#include "etcd/store/chunked_reply.h"

namespace quorate::etcd::store {

using wire::RequestOp;

bool apply_put(Mvcc& mvcc, View& view, const wire::PutRequest& request, bool wants_reply, Buffer& previous,
               group::Work& work) {
  const KeyEntry* entry = nullptr;
  if (request.ignore_value || request.ignore_lease || request.prev_kv) {
    entry = mvcc.find_live(request.key);
  }
  const bool needs_previous_value = request.ignore_value || (request.prev_kv && wants_reply);
  if (entry != nullptr && needs_previous_value && !view.read_value(entry->latest(), previous)) {
    return false;
  }
  work.spend(previous.size() / kCopiedBytesPerUnit);
  const ByteView value = request.ignore_value && entry != nullptr ? view_of(previous).kv.value : request.value;
  mvcc.put(request.key, value, request.ignore_lease && entry != nullptr ? entry->lease() : request.lease);
  return true;
}

group::WorkStatus Deletion::run(Mvcc& mvcc, View& view, const wire::DeleteRangeRequest& request, ApplyTask& task,
                                group::Work& work) {
  const KeyRange range = key_range(request.key, request.range_end);
  KeyIndex::Cursor at = mvcc.index().lower_bound(next_key_.empty() ? range.from : ByteView(next_key_));
  for (mvcc.index().skip_dead(at); at.valid() && range.contains(at.entry().key()); mvcc.index().skip_dead(at)) {
    KeyEntry& entry = at.entry();
    if (Buffer previous; request.prev_kv && task.builds_reply() && !omits_pairs()) {
      if (!view.read_value(entry.latest(), previous)) {
        next_key_.assign(entry.key());
        view.fetch_records(at, range, mvcc.newest_revision());
        return group::WorkStatus::pending;
      }
      work.spend(previous.size() / kBytesPerUnit);
      task.reply_meter.charge({.bytes = previous.size()});
      previous_bytes_ += previous.size();
      previous_.push_back(std::move(previous));
      if (previous_bytes_ > wire::kReplyChunkBytes) {
        encode_chunk();
      }
    }
    const std::size_t pair_size = pair_size_of(entry.latest().size_bytes);
    pair_bytes_ += 1 + codec::varint_size(pair_size) + pair_size;
    mvcc.erase(entry);
    ++deleted_;
    work.spend(1 + entry.key().size() / kCopiedBytesPerUnit);
    if (work.is_used_up()) {
      next_key_.assign(entry.key());  // resume here; this key is already deleted, so it will be skipped
      return group::WorkStatus::paused;
    }
  }
  mvcc.report_deleted(request.key, request.range_end, deleted_);
  return group::WorkStatus::done;
}

wire::DeleteRangeFields Deletion::reply_fields() {
  pairs_.reserve(previous_.size());
  for (const Buffer& record : previous_) {
    pairs_.push_back(pair_of(record));
  }
  return {.deleted = deleted_, .prev_kvs = pairs_};
}

void Deletion::encode_chunk() {
  chunks_.push_back(wire::encode_reply(wire::DeleteRangeFields{.prev_kvs = reply_fields().prev_kvs}));
  pairs_.clear();
  previous_.clear();
  previous_bytes_ = 0;
}

std::vector<Buffer> Deletion::reply_chunks() {
  encode_chunk();
  chunks_.insert(chunks_.begin(), wire::encode_reply(wire::DeleteRangeFields{.deleted = deleted_}));
  return std::move(chunks_);
}

RangeInCommand::RangeInCommand(RangeScan::Source source, const wire::RangeRequest& request, std::int64_t revision,
                               std::optional<std::int64_t> count)
    : scan_(std::make_shared<RangeScan>(source, count_cache_, wire::encode_request(request), revision, count)) {}

group::WorkStatus RangeInCommand::run(group::Work& work, CostMeter& meter, Callback<> ready) {
  group::WorkStatus progress = group::WorkStatus::done;
  if (!is_prepared_) {
    constexpr std::uint64_t kMaxUnits = 4096;  // the meter is checked after this much work
    const std::uint64_t allowed = std::clamp<std::uint64_t>(work.left, 1, kMaxUnits) * kKeysPerUnit;
    group::Work keys{allowed};
    progress = scan_->prepare(keys, ready);
    work.spend((allowed - keys.left) / kKeysPerUnit);
    is_prepared_ = progress == group::WorkStatus::done;
    meter.charge({.work = allowed - keys.left, .bytes = is_prepared_ ? scan_->size_bytes() : 0});
    if (const Cost held{.bytes = scan_->held_bytes()}; meter.is_exceeded(held)) {
      meter.charge(held);
      return group::WorkStatus::done;
    }
  }
  while (progress == group::WorkStatus::done && read_bytes_ < scan_->size_bytes() && !scan_->is_lost()) {
    Buffer chunk;
    progress = scan_->read(chunk, ready);
    if (progress == group::WorkStatus::done) {
      read_bytes_ += chunk.size();
      work.spend(1 + chunk.size() / kCopiedBytesPerUnit);
      chunks_.push_back(std::move(chunk));
      progress = work.is_used_up() ? group::WorkStatus::paused : progress;
    }
  }
  waits_ = progress == group::WorkStatus::pending;
  QUORATE_ASSERT(!scan_->is_lost(), "the engine can read every revision of the index", scan_->revision());
  return progress;
}

// ---- check

Failure check_revision(const wire::RangeRequest& request, std::int64_t revision, std::int64_t compact_revision) {
  if (request.revision > revision) {
    return Failure::future_revision;
  }
  if (request.revision != 0 && request.revision < compact_revision) {
    return Failure::compacted;
  }
  return Failure::none;
}

Failure Txn::check_path(const wire::TxnRequest& txn, CostMeter& copies) {
  RequestOp op;
  for (wire::TxnFields ops = txn.branch(comparisons_->branches()[next_branch_++]); ops.next(op);) {
    Failure failure = Failure::none;
    switch (op.kind) {
      case RequestOp::Kind::range:
        failure = check_revision(op.range, mvcc_.revision(), mvcc_.compact_revision());
        break;
      case RequestOp::Kind::put:
        if (op.put.key.empty()) {
          failure = Failure::empty_key;
        } else if ((op.put.ignore_value || op.put.ignore_lease) && mvcc_.find_live(op.put.key) == nullptr) {
          failure = Failure::key_not_found;
        } else if (op.put.lease != 0 && !mvcc_.leases().contains(op.put.lease)) {
          failure = Failure::lease_not_found;
        } else if (op.put.ignore_value) {
          copies.charge({.bytes = mvcc_.record_bytes(op.put.key)});
          failure = copies.is_exceeded() ? Failure::too_many_bytes : Failure::none;
        }
        break;
      case RequestOp::Kind::txn: failure = check_path(op.txn, copies); break;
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

group::WorkStatus Txn::run_range(const wire::RangeRequest& request, wire::TxnReplyWriter& reply, group::Work& work) {
  if (!builds_reply()) {
    return group::WorkStatus::done;
  }
  Selection selection;
  if (!large_range_) {
    view_.select(request, read_limit_, selection);
  }
  const std::size_t bytes = std::max(bytes_of(selection.found, request.keys_only), selection.sorted_bytes);
  if (large_range_ || selection.is_large || bytes > read_limit_.bytes) {
    return source_ == nullptr ? group::WorkStatus::paused : scan_range(request, reply, work);
  }
  // Filtering, sorting and counting at an older revision all visit every key of the range.
  const bool reads_all = has_filters(request) || !is_in_key_order(request) || request.revision > 0;
  const std::size_t keys = reads_all ? static_cast<std::size_t>(selection.count) : selection.found.size();
  // At an older revision, select() may also have visited keys that did not exist then.
  const std::size_t visited = request.revision > 0 && !request.range_end.empty() ? read_limit_.keys : keys;
  if (source_ == nullptr) {
    read_limit_ = {read_limit_.keys - std::min(read_limit_.keys, keys),
                   read_limit_.bytes - std::min(read_limit_.bytes, bytes)};
  } else {
    work.spend(visited / kKeysPerUnit + (request.keys_only ? 0 : selection.found.size()) + bytes / kBytesPerUnit);
  }
  const std::optional<wire::RangeFields> fields = view_.read_pairs(request, selection);
  if (!fields) {
    return group::WorkStatus::pending;
  }
  task_.reply_meter.charge({.work = visited + bytes / kBytesPerWork});
  for (const ByteView pair : fields->kvs) {
    task_.reply_meter.charge({.bytes = pair.size()});
  }
  reply.add(*fields, view_.revision());
  return group::WorkStatus::done;
}

group::WorkStatus Txn::scan_range(const wire::RangeRequest& request, wire::TxnReplyWriter& reply, group::Work& work) {
  if (!view_.reader().complete()) {
    return group::WorkStatus::pending;  // select() is fetching values to sort by
  }
  if (!large_range_) {
    const std::int64_t revision = request.revision <= 0 ? view_.revision() : request.revision;
    large_range_.emplace(*source_, request, revision, view_.count_for_scan(request, revision, read_limit_.keys));
  }
  const group::WorkStatus progress = large_range_->run(work, task_.reply_meter, task_.ready);
  if (progress == group::WorkStatus::done) {
    reply.add_range(large_range_->chunks(), view_.revision());
    large_range_.reset();
  }
  return progress;
}

/// Prefetches the previous values for the following puts, while the current put waits for its previous value.
void Txn::fetch_ahead(wire::TxnFields ops) {
  RequestOp op;
  for (std::size_t bytes = 0; bytes < View::kFetchBytes && ops.next(op);) {
    const bool reads = op.kind == RequestOp::Kind::put && (op.put.ignore_value || (op.put.prev_kv && builds_reply()));
    const KeyEntry* entry = reads ? mvcc_.find_live(op.put.key) : nullptr;
    if (Buffer ignored; entry != nullptr) {
      (void)view_.read_value(entry->latest(), ignored);
      bytes += entry->latest().size_bytes;
    }
  }
}

/// Runs the current operation, or continues it.
group::WorkStatus Txn::run_op(group::Work& work) {
  const RequestOp& op = op_;
  wire::TxnReplyWriter& reply = frames_.back().reply;
  switch (op.kind) {
    case RequestOp::Kind::range: return run_range(op.range, reply, work);
    case RequestOp::Kind::put: {
      Buffer previous;
      if (!apply_put(mvcc_, view_, op.put, builds_reply(), previous, work)) {
        fetch_ahead(frames_.back().ops);
        return group::WorkStatus::pending;
      }
      if (builds_reply()) {
        task_.reply_meter.charge({.bytes = op.put.prev_kv ? previous.size() : 0});
        reply.add_put(op.put.prev_kv ? pair_of(previous) : ByteView(), view_.revision());
      }
      return group::WorkStatus::done;
    }
    case RequestOp::Kind::delete_range: {
      const group::WorkStatus progress = deletion_.run(mvcc_, view_, op.delete_range, task_, work);
      if (progress == group::WorkStatus::done) {
        if (deletion_.is_large()) {
          reply.add_deletion(deletion_.reply_chunks(), view_.revision());
        } else if (builds_reply()) {
          reply.add(deletion_.reply_fields(), view_.revision());
        }
        deletion_ = {};
      }
      return progress;
    }
    case RequestOp::Kind::txn: enter(op.txn); return group::WorkStatus::done;
    case RequestOp::Kind::none:
      if (builds_reply()) {
        reply.add_none();
      }
      return group::WorkStatus::done;
  }
  QUORATE_UNREACHABLE("an operation of an unknown kind", static_cast<int>(op.kind));
}

/// Runs the operations in order, descending into nested transactions. Resumes where the last call stopped.
group::WorkStatus Txn::run_ops(group::Work& work) {
  while (true) {
    if (!has_op_ && !frames_.back().ops.next(op_)) {
      if (frames_.size() == 1) {
        return group::WorkStatus::done;
      }
      const Frame ended = std::move(frames_.back());
      frames_.pop_back();
      if (builds_reply()) {
        frames_.back().reply.add_txn(ended.reply, ended.succeeded);
      }
      continue;
    }
    has_op_ = true;
    if (const group::WorkStatus progress = run_op(work); progress != group::WorkStatus::done) {
      return progress;
    }
    has_op_ = false;
    ranges_ += op_.kind == RequestOp::Kind::range ? 1 : 0;
    deletes_ += op_.kind == RequestOp::Kind::delete_range ? 1 : 0;
    ops_ += op_.kind == RequestOp::Kind::txn ? 0 : 1;
    work.spend(1);
    if (work.is_used_up()) {
      return group::WorkStatus::paused;
    }
  }
}

void Txn::enter(const wire::TxnRequest& txn) {
  const bool succeeded = comparisons_->branches()[next_branch_++];
  frames_.push_back({txn.branch(succeeded), succeeded, {}});
}

group::WorkStatus Txn::run(group::Work& work) {
  const Cost budget = PackedBudget::unpack(task_.command.header.decided);
  if (!comparisons_) {
    if (!wire::read_request(task_.command.request, request_)) {
      return task_.fail(Failure::malformed);
    }
    comparisons_.emplace(request_, mvcc_.revision(), budget);
  }
  if (frames_.empty()) {
    group::Work one_step{1 + read_limit_.keys / kKeysPerUnit};
    const group::WorkStatus progress = comparisons_->run(mvcc_.index(), view_, source_ == nullptr ? one_step : work);
    if (progress != group::WorkStatus::done) {
      return progress;
    }
    if (comparisons_->exceeds_budget()) {
      return task_.fail(Failure::too_much_work);
    }
    CostMeter copies(budget);
    if (const Failure failure = check_path(request_, copies); failure != Failure::none) {
      return task_.fail(failure);
    }
    next_branch_ = 0;
    enter(request_);
  }
  if (const group::WorkStatus progress = run_ops(work); progress != group::WorkStatus::done) {
    return progress;
  }
  stats_.ranges += ranges_;
  stats_.deletes += deletes_;
  stats_.txns += ops_ > 1 ? 1 : 0;
  const bool succeeded = comparisons_->branches()[0];
  if (frames_[0].reply.is_large()) {
    task_.reply.streamed_reply = std::make_shared<ChunkedReply>(frames_[0].reply.finish_in_chunks(succeeded));
  } else if (builds_reply()) {
    task_.reply.body = frames_[0].reply.finish(succeeded);
  }
  return group::WorkStatus::done;
}

}  // namespace quorate::etcd::store
