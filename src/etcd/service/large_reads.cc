#include "etcd/service/large_reads.h"

#include <algorithm>

#include "etcd/service/lease_messages.h"
#include "etcd/service/read_permissions.h"

namespace quorate::etcd {

MemoryEstimate estimate_read(const service::Request& request, const store::Store& store) {
  MemoryEstimate memory(store);
  const ReadRequest read = read_of(request);
  if (read.kind == ReadKind::range) {
    memory.add_encoded<wire::RangeRequest>(read.bytes);
  } else if (read.kind == ReadKind::txn) {
    memory.add_encoded<wire::TxnRequest>(read.bytes);
  } else if (read.kind == ReadKind::lease_keys) {
    memory.add_lease_keys();
  }
  return memory;
}

void LargeReads::add(service::Request& request) {
  request.stage = service::Stage::scanning;
  context_.requests.forget_deadline(request);  // the read ends only when it completes or its client disconnects
  const MemoryEstimate memory = estimate_read(request, *context_.store);
  Read read{.number = request.number,
            .reserved_bytes = std::min(memory.scan_bytes(), context_.memory.scans->max_item_bytes()),
            .has_large_request = request.bytes.size() > kSmallResponseBytes};
  if (constexpr std::uint64_t kSmallScanBytes = 16U << 10; read.reserved_bytes <= kSmallScanBytes) {
    start(std::move(read));
    return;
  }
  waiting_.push_back(std::move(read));
  start_waiting(0);
  schedule(Duration());
}

void LargeReads::shut_down() {
  timer_.cancel();
  reads_.clear();
  waiting_.clear();
}

void LargeReads::schedule(Duration after) {
  if (!context_.is_stopped) {
    timer_.arm_no_later_than(context_.clock.now() + after);
  }
}

void LargeReads::start(Read read) {
  held_bytes_ += read.reserved_bytes;
  context_.memory.scans->set_held_bytes(held_bytes_);
  reads_.push_back(std::move(read));
  schedule(Duration());
}

void LargeReads::start_waiting(std::uint64_t) {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    if (context_.requests.find_waiting(waiting_.front().number) == nullptr) {
      continue;
    }
    if (!context_.memory.scans->has_room(Callback<>::to<&LargeReads::start_waiting>(this))) {
      return;
    }
    start(std::move(waiting_.front()));
  }
}

/// A large request may itself hold the memory that its scan waits for. To prevent a deadlock, one such read at a time
/// starts without room.
void LargeReads::start_one_large_request() {
  if (!reads_.empty() || !unqueued_scan_.expired()) {
    return;
  }
  if (const auto read = std::ranges::find(waiting_, true, &Read::has_large_request); read != waiting_.end()) {
    unqueued_ = read->number;
    start(std::move(*read));
    waiting_.erase(read);
  }
}

/// A finished scan stays charged until the next step. The frontend has then taken over.
void LargeReads::charge() {
  held_bytes_ = 0;
  for (const Read& read : reads_) {
    held_bytes_ += std::max(read.reserved_bytes, read.scan == nullptr ? 0 : read.scan->held_bytes());
  }
  context_.memory.scans->set_held_bytes(held_bytes_);
}

void LargeReads::step(std::uint64_t) {
  charge();
  start_one_large_request();
  bool has_worked = false;
  for (std::size_t left = reads_.size(); left > 0 && !has_worked; --left) {
    Read read = std::move(reads_.front());
    reads_.pop_front();
    service::Request* request = context_.requests.find_waiting(read.number);
    if (request == nullptr) {
      // The request has ended, so its scan is destroyed. Freeing that memory is enough work for this step.
      has_worked = read.scan != nullptr;
      continue;
    }
    has_worked = serve(read, *request);
    if (request->stage == service::Stage::scanning) {
      reads_.push_back(std::move(read));
    }
  }
  if (has_worked) {
    schedule(Duration());
  } else if (!reads_.empty() || !waiting_.empty() || held_bytes_ > 0) {
    schedule(kPause);
  }
}

bool LargeReads::serve(Read& read, service::Request& request) {
  if (read.is_fetching) {
    return false;
  }
  if (read.scan == nullptr) {
    // Retry the read from the start. While it waited, the user may have lost permission, the revision may have been
    // compacted, or the response may have become small.
    const ReadRequest requested = read_of(request);
    request.revision = context_.store->revision();
    store::Reply reply{.failure = check_read(*context_.store, requested), .revision = request.revision};
    const bool is_txn = requested.kind == ReadKind::txn;
    const bool is_lease = requested.kind == ReadKind::lease_keys;
    const Callback<> ready = Callback<>::to<&LargeReads::on_fetched>(this, read.number);
    group::WorkStatus progress{};
    if (reply.failure != store::Failure::none) {
      progress = group::WorkStatus::done;
    } else if (is_lease) {
      progress = group::WorkStatus::paused;
    } else if (is_txn) {
      progress = context_.store->read_txn(requested.bytes, reply, ready);
    } else {
      progress = context_.store->range(requested.bytes, reply, {});
    }
    if (progress == group::WorkStatus::done) {
      context_.finish(request, KvContext::response_of(std::move(reply)));
      return true;
    }
    if (is_txn && progress == group::WorkStatus::pending) {
      read.is_fetching = true;  // the transaction waits for a value that it must compare
      return false;
    }
    const Buffer bytes = request.bytes.slice_of(requested.bytes);
    if (is_lease) {
      read.scan = context_.store->scan_lease(id_in_time_to_live_reply(requested.bytes), bytes, ready);
    } else if (is_txn) {
      read.scan = context_.store->scan_txn(bytes);
    } else {
      read.scan = context_.store->scan(bytes);
    }
    if (read.scan == nullptr) {
      read.is_fetching = true;
      return false;
    }
  }
  if (read.number == unqueued_) {
    unqueued_scan_ = read.scan;
  }
  group::Work work{kSliceKeys};
  const group::WorkStatus progress =
      read.scan->prepare(work, Callback<>::to<&LargeReads::on_fetched>(this, read.number));
  read.work += kSliceKeys - work.left;
  if (read.scan->held_bytes() > context_.memory.scans->max_item_bytes()) {
    context_.finish(request,
                    KvContext::response_of(
                        {.failure = store::Failure::read_too_large, .revision = request.revision, .work = read.work}));
    return true;
  }
  read.is_fetching = progress == group::WorkStatus::pending;
  if (progress != group::WorkStatus::done) {
    return !read.is_fetching;
  }
  if (read.scan->is_lost()) {
    read.scan.reset();  // a snapshot replaced the state; start again on the new one
    return true;
  }
  if (const store::Failure failure = read.scan->failure(); failure != store::Failure::none) {
    context_.finish(request, KvContext::response_of({.failure = failure, .revision = request.revision}));
    return true;
  }
  context_.finish(
      request,
      service::Response{.revision = request.revision, .streamed_reply = std::move(read.scan), .work = read.work});
  return true;
}

void LargeReads::on_fetched(std::uint64_t number) {
  const auto read = std::ranges::find(reads_, number, &Read::number);
  if (read != reads_.end()) {
    read->is_fetching = false;
    schedule(Duration());
  }
}

}  // namespace quorate::etcd
