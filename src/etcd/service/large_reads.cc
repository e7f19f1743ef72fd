#include "etcd/service/large_reads.h"

#include <algorithm>

#include "etcd/service/lease_messages.h"
#include "etcd/service/read_request.h"

namespace quorate::service {

void LargeReads::add(Request& request) {
  request.stage = Stage::walking;
  parts_.requests.forget_deadline(request);  // the read ends when it is answered, or when its client disconnects
  reads_.push_back({.number = request.number});
  schedule(Duration());
}

void LargeReads::shut_down() {
  timer_.cancel();
  reads_.clear();
}

void LargeReads::schedule(Duration after) {
  if (!timer_.is_armed() && !parts_.is_stopped) {
    timer_.arm(parts_.clock.now() + after);
  }
}

bool LargeReads::has_place() {
  std::erase_if(all_, [](const auto& walk) { return walk.expired(); });
  return all_.size() < kMaxWalks;
}

void LargeReads::step(std::uint64_t) {
  bool has_worked = false;
  for (std::size_t left = reads_.size(); left > 0 && !has_worked; --left) {
    Read read = std::move(reads_.front());
    reads_.pop_front();
    Request* request = parts_.requests.find_waiting(read.number);
    if (request == nullptr) {
      has_worked = read.walk != nullptr;  // freeing its memory took some time
      continue;
    }
    has_worked = serve(read, *request);
    if (request->stage == Stage::walking) {
      reads_.push_back(std::move(read));
    }
  }
  if (has_worked && !reads_.empty()) {
    schedule(Duration());
  } else if (!reads_.empty()) {
    schedule(kPause);
  }
}

bool LargeReads::serve(Read& read, Request& request) {
  if (read.is_fetching) {
    return false;
  }
  if (read.walk == nullptr) {
    if (!has_place()) {
      return false;
    }
    // The read is tried again from the start. Meanwhile the user may have lost the right, or the revision may have been
    // compacted. The response may also have become small.
    const ReadRequest asked = read_of(request);
    request.revision = parts_.store->revision();
    kv::Reply reply{.failure = check_read(*parts_.store, asked), .revision = request.revision};
    const bool is_txn = asked.kind == ReadKind::txn;
    const bool is_lease = asked.kind == ReadKind::lease_keys;
    const Callback<> ready = Callback<>::to<&LargeReads::on_fetched>(this, read.number);
    const state::Execution execution = reply.failure != kv::Failure::none ? state::Execution::done
                                       : is_lease                         ? state::Execution::paused
                                       : is_txn ? parts_.store->read_txn(asked.bytes, reply, ready)
                                                : parts_.store->range(asked.bytes, reply, {});
    if (execution == state::Execution::done) {
      parts_.finish(request, KvParts::answer_of(std::move(reply)));
      return true;
    }
    if (is_txn && execution == state::Execution::pending) {
      read.is_fetching = true;  // the transaction waits for a value that it must compare
      return false;
    }
    const Buffer bytes = request.bytes.slice_of(asked.bytes);
    read.walk = is_lease ? parts_.store->walk_lease(id_in_time_to_live_reply(asked.bytes), bytes, ready)
                : is_txn ? parts_.store->walk_txn(bytes)
                         : parts_.store->walk(bytes);
    if (read.walk == nullptr) {
      read.is_fetching = true;
      return false;
    }
    all_.push_back(read.walk);
  }
  state::Work work{kSliceKeys};
  const state::Execution execution =
      read.walk->prepare(work, Callback<>::to<&LargeReads::on_fetched>(this, read.number));
  read.is_fetching = execution == state::Execution::pending;
  if (execution != state::Execution::done) {
    return !read.is_fetching;
  }
  if (read.walk->is_lost()) {
    read.walk.reset();  // starts again in the new state, which replaced the old one
    return true;
  }
  if (const kv::Failure failure = read.walk->failure(); failure != kv::Failure::none) {
    parts_.finish(request, KvParts::answer_of({.failure = failure, .revision = request.revision}));
    return true;
  }
  parts_.finish(request, Answer{.revision = request.revision, .long_reply = std::move(read.walk)});
  return true;
}

void LargeReads::on_fetched(std::uint64_t number) {
  const auto read = std::ranges::find(reads_, number, &Read::number);
  if (read != reads_.end()) {
    read->is_fetching = false;
    timer_.cancel();
    schedule(Duration());
  }
}

}  // namespace quorate::service
