#include "etcd/service/kv_reads.h"

#include <algorithm>
#include <utility>

#include "codec/proto_fields.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd {
namespace {

/// The revision in a HashKVRequest, which is its only field.
std::int64_t hash_revision(ByteView request) {
  std::int64_t revision = 0;
  (void)codec::read_fields<wire::numbers::HashKVRequest::kRevision>(request, revision);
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
    serve_or_wait(request);
    return;
  }
  request.stage = service::Stage::fetching;
  postponed_.push_back(request.number);
  timer_.arm_no_later_than(context_.clock.now());
}

void KvReads::begin_burst(std::uint64_t) {
  burst_bytes_ = 0;
  built_bytes_ = 0;
  charge();
  for (; !postponed_.empty() && !is_burst_over(); postponed_.pop_front()) {
    if (service::Request* request = find(postponed_.front()); request != nullptr) {
      serve_or_wait(*request);
    }
  }
  serve_waiting(0);
  if (!postponed_.empty()) {
    timer_.arm(context_.clock.now());
  }
}

service::Request* KvReads::find(Ticket number) const {
  service::Request* request = context_.requests.find(number);
  return request != nullptr && request->stage == service::Stage::fetching ? request : nullptr;
}

std::uint64_t KvReads::estimate(const service::Request& request) const {
  const MemoryEstimate memory = estimate_read(request, *context_.store);
  // A larger response is left to a scan.
  return std::min<std::uint64_t>(memory.record_bytes(), context_.settings.max_request_bytes);
}

void KvReads::serve_or_wait(service::Request& request) {
  const bool has_memory = waiting_.empty() && !context_.memory.reads->is_short();
  if (has_memory || context_.memory.reads->overtakes(estimate(request))) {
    serve_now(request);
    return;
  }
  request.stage = service::Stage::fetching;
  context_.requests.forget_deadline(request);
  waiting_.push_back(request.number);
  timer_.arm_no_later_than(context_.clock.now());
}

void KvReads::serve_waiting(std::uint64_t) {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    service::Request* request = find(waiting_.front());
    if (request == nullptr) {
      continue;
    }
    if (is_burst_over()) {
      timer_.arm_no_later_than(context_.clock.now());
      return;
    }
    if (!context_.memory.reads->has_room(Callback<>::to<&KvReads::serve_waiting>(this))) {
      return;
    }
    serve_now(*request);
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
    } else {
      const std::uint64_t expected_bytes = estimate(request);
      fetching_[request.number] += expected_bytes;
      fetching_bytes_ += expected_bytes;
      charge();
    }
    return;
  }
  burst_bytes_ += reply.body.size();
  if (reply.body.size() > kSmallResponseBytes) {
    built_bytes_ += reply.body.size();
    charge();
    timer_.arm_no_later_than(context_.clock.now());
  }
  context_.finish(request, KvContext::response_of(std::move(reply)));
}

/// A read whose records have arrived is not postponed, because they might be evicted meanwhile.
void KvReads::resume(std::uint64_t number) {
  if (const auto fetched = fetching_.extract(number)) {
    fetching_bytes_ -= fetched.mapped();
    charge();
  }
  if (service::Request* request = find(number); request != nullptr) {
    serve_now(*request);
  }
}

}  // namespace quorate::etcd
