#include "etcd/service/kv_reads.h"

#include <utility>

#include "codec/proto_fields.h"

namespace quorate::service {
namespace {

/// The revision in a HashKVRequest, which is its only field.
std::int64_t hash_revision(ByteView request) {
  std::int64_t revision = 0;
  (void)codec::read_fields<1>(request, revision);
  return revision;
}

/// A request for the current revision (0) keeps the revision of its first attempt. Otherwise each write
/// would start the work again, and it would never end while clients write.
std::int64_t revision_to_hash(const kv::Store& store, ByteView bytes, Request& request) {
  if (const std::int64_t asked = hash_revision(bytes); asked != 0) {
    return asked;
  }
  const std::int64_t compacted = store.compact_revision();
  if (request.revision == 0 || request.revision <= compacted) {
    request.revision = store.revision();
  }
  // Asks for 0 instead of the compacted revision, which would give the hash from before the compaction.
  return request.revision > compacted ? request.revision : 0;
}

}  // namespace

void KvReads::serve(Request& request) {
  const ReadRequest read = read_of(request);
  const ReadKind kind = read.kind;
  kv::Reply reply{.failure = check_read(*parts_.store, read), .revision = parts_.store->revision()};
  if (reply.failure != kv::Failure::none) {
    parts_.finish(request, KvParts::answer_of(std::move(reply)));
    return;
  }
  state::Execution execution = state::Execution::done;
  const Callback<> ready = Callback<>::to<&KvReads::on_fetched>(this, request.number);
  const ByteView bytes = read.bytes;
  switch (kind) {
    case ReadKind::range: execution = parts_.store->range(bytes, reply, ready); break;
    case ReadKind::txn: execution = parts_.store->read_txn(bytes, reply, ready); break;
    case ReadKind::hash_kv:
      execution = parts_.store->hash_kv(revision_to_hash(*parts_.store, bytes, request), reply, ready);
      break;
    case ReadKind::lease_keys: execution = state::Execution::paused; break;
    case ReadKind::lease_list:
    case ReadKind::alarm_list:
    case ReadKind::auth: QUORATE_UNREACHABLE("lists are always in memory", request.number);
  }
  if (execution == state::Execution::paused) {
    large_.add(request);
    return;
  }
  if (execution == state::Execution::pending) {
    parts_.trace(TracePoint::read_fetches, request.number);
    request.stage = Stage::fetching;
    if (kind == ReadKind::hash_kv) {
      parts_.requests.forget_deadline(request);  // hash_kv reads every record, however many there are
    }
    return;
  }
  parts_.finish(request, KvParts::answer_of(std::move(reply)));
}

void KvReads::on_fetched(std::uint64_t number) {
  if (Request* request = parts_.requests.find(number); request != nullptr && request->stage == Stage::fetching) {
    serve(*request);
  }
}

}  // namespace quorate::service
