#include "etcd/store/mvcc/writes.h"

#include <algorithm>

#include "base/injected_bug.h"
#include "etcd/store/reply_pieces.h"

namespace quorate::kv {

state::Execution Writes::put(Task& task) {
  codec::PutRequest request;
  if (!codec::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  if (request.key.empty()) {
    return task.fail(Failure::empty_key);
  }
  if (request.lease != 0 && !mvcc_.leases().contains(request.lease)) {
    return task.fail(Failure::lease_not_found);
  }
  if (!request.prev_kv && !request.ignore_value && !request.ignore_lease) {
    mvcc_.put(request.key, request.value, request.lease);
    return state::Execution::done;
  }
  if ((request.ignore_value || request.ignore_lease) && mvcc_.find_live(request.key) == nullptr) {
    return task.fail(Failure::key_not_found);
  }
  Buffer previous;
  if (!apply_put(mvcc_, view_, request, task.wants_reply, previous)) {
    return state::Execution::pending;
  }
  if (task.wants_reply) {
    task.reply.body = codec::encode_put_reply(request.prev_kv ? pair_of(previous) : ByteView());
  }
  return state::Execution::done;
}

state::Execution Writes::delete_range(Task& task, state::Work& work) {
  codec::DeleteRangeRequest request;
  if (!codec::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  if (request.key.empty()) {
    return task.fail(Failure::empty_key);
  }
  if (!deletion_) {
    deletion_ = Deletion();
  }
  const state::Execution execution = deletion_->run(mvcc_, view_, request, task.wants_reply, work);
  stats_.deletes += execution == state::Execution::done ? 1 : 0;
  if (execution == state::Execution::done && deletion_->is_large()) {
    task.reply.long_reply = std::make_shared<ReplyPieces>(deletion_->reply_pieces());
  } else if (execution == state::Execution::done && task.wants_reply) {
    task.reply.body = codec::encode_reply(deletion_->reply_fields());
  }
  return execution;
}

state::Execution Writes::txn(Task& task, state::Work& work) {
  return (txn_ ? *txn_ : txn_.emplace(task, mvcc_, view_, stats_, bound_, &source_)).run(work);
}

state::Execution Writes::grant_lease(Task& task, std::int64_t min_ttl) {
  codec::LeaseGrantRequest request;
  if (!codec::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  if (request.id == 0) {
    // The service sets an id before it proposes the grant, so a missing id is an error
    return task.fail(Failure::lease_not_found);
  }
  if (request.ttl > kMaxLeaseTtl) {
    return task.fail(Failure::lease_ttl_too_large);
  }
  // Before version 1 each replica decided by its own flags.
  const auto decided = static_cast<std::int64_t>(task.command.header.decided);
  const bool is_decided = decided > 0 && !QUORATE_INJECTED_BUG(lease_ttl_by_own_flag);
  const std::int64_t ttl = is_decided ? decided : std::max(request.ttl, min_ttl);
  if (!mvcc_.leases().grant(request.id, ttl)) {
    return task.fail(Failure::lease_exists);
  }
  journal_.put(task.id.index, journal_.keys().lease(request.id), encode_lease(ttl));
  observer_.on_lease_granted({request.id, ttl});
  if (task.wants_reply) {
    task.reply.body = codec::encode_lease_grant_reply(request.id, ttl);
  }
  return state::Execution::done;
}

state::Execution Writes::revoke_lease(Task& task, state::Work& work) {
  codec::LeaseRevokeRequest request;
  if (!codec::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  const Term term_of_expiry = expired_in(task.command.header);
  // A suspended leader may propose an expiry after its successor renewed the lease. The term shows this (E-04).
  const bool void_expiry = !term_of_expiry.is_none() && term_of_expiry != task.id.term;
  if (void_expiry || !mvcc_.leases().contains(request.id)) {
    return task.fail(Failure::lease_not_found);
  }
  while (KeyEntry* entry = mvcc_.leases().first_key(request.id)) {
    if (QUORATE_INJECTED_BUG(lease_revoke_keeps_keys)) {
      mvcc_.leases().attach(*entry, 0);
      continue;
    }
    mvcc_.erase(*entry);
    ++stats_.deletes;
    work.spend(1);
    if (work.is_used_up()) {
      return state::Execution::paused;
    }
  }
  mvcc_.leases().revoke(request.id);
  journal_.erase(task.id.index, journal_.keys().lease(request.id));
  observer_.on_lease_revoked(request.id);
  return state::Execution::done;
}

}  // namespace quorate::kv
