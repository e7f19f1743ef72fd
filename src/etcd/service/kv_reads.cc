#include "etcd/service/kv_reads.h"

#include <utility>

#include "codec/proto_fields.h"

namespace quorate::etcd {
namespace {

/// The revision in a HashKVRequest, which is its only field.
std::int64_t hash_revision(ByteView request) {
  std::int64_t revision = 0;
  (void)codec::read_fields<1>(request, revision);
  return revision;
}

/// Returns the revision to hash. A request for the current revision (0) keeps using the revision of its first attempt.
/// Otherwise every write would restart the hash job, and it would never finish under load.
std::int64_t revision_to_hash(const store::Store& store, ByteView bytes, service::Request& request) {
  if (const std::int64_t requested = hash_revision(bytes); requested != 0) {
    return requested;
  }
  const std::int64_t compacted = store.compact_revision();
  if (request.revision == 0 || request.revision <= compacted) {
    request.revision = store.revision();
  }
  // If the revision equals the compacted revision, return 0 (current) instead. Asking for the compacted revision
  // explicitly would give the hash from before the compaction.
  return request.revision > compacted ? request.revision : 0;
}

}  // namespace

void KvReads::serve(service::Request& request) {
  if (!is_burst_over()) {
    serve_now(request);
    return;
  }
  request.stage = service::Stage::fetching;
  postponed_.push_back(request.number);
  timer_.arm_no_later_than(context_.clock.now());
}

void KvReads::begin_burst(std::uint64_t) {
  burst_bytes_ = 0;
  for (; !postponed_.empty() && !is_burst_over(); postponed_.pop_front()) {
    resume(postponed_.front());
  }
  if (!postponed_.empty()) {
    timer_.arm(context_.clock.now());
  }
}

void KvReads::shut_down() {
  timer_.cancel();
  large_.shut_down();
}

void KvReads::serve_now(service::Request& request) {
  const ReadRequest read = read_of(request);
  const ReadKind kind = read.kind;
  store::Reply reply{.failure = check_read(*context_.store, read), .revision = context_.store->revision()};
  if (reply.failure != store::Failure::none) {
    context_.finish(request, KvContext::response_of(std::move(reply)));
    return;
  }
  group::WorkStatus progress = group::WorkStatus::done;
  const Callback<> ready = Callback<>::to<&KvReads::resume>(this, request.number);
  const ByteView bytes = read.bytes;
  switch (kind) {
    case ReadKind::range: progress = context_.store->range(bytes, reply, ready); break;
    case ReadKind::txn: progress = context_.store->read_txn(bytes, reply, ready); break;
    case ReadKind::hash_kv:
      progress = context_.store->hash_kv(revision_to_hash(*context_.store, bytes, request), reply, ready);
      break;
    case ReadKind::lease_keys: progress = group::WorkStatus::paused; break;
    case ReadKind::lease_list:
    case ReadKind::alarm_list:
    case ReadKind::auth: QUORATE_UNREACHABLE("lists are always in memory", request.number);
  }
  if (progress == group::WorkStatus::paused) {
    large_.add(request);
    return;
  }
  if (progress == group::WorkStatus::pending) {
    context_.trace(service::TracePoint::read_fetches, request.number);
    request.stage = service::Stage::fetching;
    if (kind == ReadKind::hash_kv) {
      context_.requests.forget_deadline(request);  // hash_kv visits every version, so its duration is unbounded
    }
    return;
  }
  burst_bytes_ += reply.body.size();
  context_.finish(request, KvContext::response_of(std::move(reply)));
}

/// A read whose records have arrived is not postponed, because they might be evicted meanwhile.
void KvReads::resume(std::uint64_t number) {
  if (service::Request* request = context_.requests.find(number);
      request != nullptr && request->stage == service::Stage::fetching) {
    serve_now(*request);
  }
}

}  // namespace quorate::etcd
