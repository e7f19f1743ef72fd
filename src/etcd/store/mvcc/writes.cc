#include "etcd/store/mvcc/writes.h"

#include <algorithm>

#include "etcd/store/mvcc/deletion_reply.h"

namespace quorate::etcd::store {

group::WorkStatus Writes::put(ApplyTask& task, group::Work& work) {
  wire::PutRequest request;
  if (!wire::read_request(task.command.request, request)) {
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
    return group::WorkStatus::done;
  }
  if ((request.ignore_value || request.ignore_lease) && mvcc_.find_live(request.key) == nullptr) {
    return task.fail(Failure::key_not_found);
  }
  Buffer previous;
  if (!apply_put(mvcc_, view_, request, task.wants_reply, previous, work)) {
    return group::WorkStatus::pending;
  }
  if (task.wants_reply) {
    task.reply.body = wire::encode_put_reply(request.prev_kv ? pair_of(previous) : ByteView());
  }
  return group::WorkStatus::done;
}

group::WorkStatus Writes::delete_range(ApplyTask& task, Reads& reads, group::Work& work) {
  wire::DeleteRangeRequest request;
  if (!wire::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  if (request.key.empty()) {
    return task.fail(Failure::empty_key);
  }
  if (!deletion_) {
    deletion_ = Deletion(std::min(read_limit_.bytes, wire::kReplyChunkBytes));
  }
  const group::WorkStatus progress = deletion_->run(mvcc_, view_, request, task, work);
  stats_.deletes += progress == group::WorkStatus::done ? 1 : 0;
  if (progress != group::WorkStatus::done || !task.builds_reply()) {
    return progress;
  }
  if (request.prev_kv && deletion_->omits_pairs()) {
    task.reply.streamed_reply =
        std::make_shared<DeletionReply>(mvcc_.index(), reads.reader(), reads.pin(mvcc_.revision()), request.key,
                                        deletion_->deleted(), deletion_->pair_bytes());
  } else {
    task.reply.body = wire::encode_reply(deletion_->reply_fields());
  }
  return progress;
}

group::WorkStatus Writes::txn(ApplyTask& task, group::Work& work) {
  return (txn_ ? *txn_ : txn_.emplace(task, mvcc_, view_, stats_, read_limit_, &source_)).run(work);
}

group::WorkStatus Writes::grant_lease(ApplyTask& task, std::int64_t min_ttl) {
  wire::LeaseGrantRequest request;
  if (!wire::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  if (request.id == 0) {
    // The service assigns an id before it proposes the grant, so a missing id is an error.
    return task.fail(Failure::lease_not_found);
  }
  if (request.ttl > kMaxLeaseTtl) {
    return task.fail(Failure::lease_ttl_too_large);
  }
  // The leader decides the TTL. Entries from before version 1 carry none, so each replica computes it from its own
  // flags.
  const auto decided = static_cast<std::int64_t>(task.command.header.decided);
  const std::int64_t ttl = decided > 0 ? decided : std::max(request.ttl, min_ttl);
  if (!mvcc_.leases().grant(request.id, ttl)) {
    return task.fail(Failure::lease_exists);
  }
  write_buffer_.put(task.id.index, write_buffer_.keys().lease(request.id), encode_lease(ttl));
  observer_.on_lease_granted({request.id, ttl});
  if (task.wants_reply) {
    task.reply.body = wire::encode_lease_grant_reply(request.id, ttl);
  }
  return group::WorkStatus::done;
}

group::WorkStatus Writes::checkpoint_leases(ApplyTask& task, group::Work& work) {
  if (group::is_from_deposed_leader(task.command.header, task.id, mvcc_.leases().fence)) {
    return task.fail(Failure::lease_not_found);
  }
  mvcc_.leases().fence = task.id.term;
  write_buffer_.put(task.id.index, write_buffer_.keys().lease_fence(), encode_lease_fence(task.id.term));
  mvcc_.leases().apply_checkpoint(task.command.request, [&](std::int64_t id, const auto& lease) {
    write_buffer_.put(task.id.index, write_buffer_.keys().lease(id), encode_lease(lease.ttl, lease.idle_ms));
    work.spend(1);
  });
  return group::WorkStatus::done;
}

group::WorkStatus Writes::revoke_lease(ApplyTask& task, group::Work& work) {
  wire::LeaseRevokeRequest request;
  if (!wire::read_request(task.command.request, request)) {
    return task.fail(Failure::malformed);
  }
  const Term term_of_expiry = expired_in(task.command.header);
  // Ignore an expiry of a deposed leader, because its successor may have renewed the lease (E-04).
  const bool void_expiry =
      !term_of_expiry.is_none() && group::is_from_deposed_leader(task.command.header, task.id, mvcc_.leases().fence);
  if (void_expiry || !mvcc_.leases().contains(request.id)) {
    return task.fail(Failure::lease_not_found);
  }
  while (KeyEntry* entry = mvcc_.leases().first_key(request.id)) {
    mvcc_.erase(*entry);
    mvcc_.report_deleted(entry->key(), {}, 1);
    ++stats_.deletes;
    work.spend(1 + entry->key().size() / kCopiedBytesPerUnit);
    if (work.is_used_up()) {
      return group::WorkStatus::paused;
    }
  }
  mvcc_.leases().revoke(request.id);
  write_buffer_.erase(task.id.index, write_buffer_.keys().lease(request.id));
  observer_.on_lease_revoked(request.id);
  return group::WorkStatus::done;
}

}  // namespace quorate::etcd::store
