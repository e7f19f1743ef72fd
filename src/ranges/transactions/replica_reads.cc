#include "ranges/transactions/replica_reads.h"

#include <utility>

namespace quorate::ranges {
namespace {

constexpr std::size_t kFullRequestBytes = 256U << 10;
/// The leader's response is not waited for longer than 1/N of an election timeout.
constexpr int kPartOfElectionTimeout = 2;

}  // namespace

// ---- on the follower ----------------------------------------------------------------------------------------

Ticket ReplicaReads::submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait) {
  const bool is_stale = request.read.from == ReadFrom::applied_state;
  const mvcc::Timestamp ts = request.read.from == ReadFrom::leader ? 0 : snapshot_of(request);
  const LocalRange* range = ts == 0 ? nullptr : shared_.ranges.find(request.range);
  if (is_stale) {
    safe_timestamps_.keep_advancing();
  }
  if (range == nullptr || range->is_leader) {
    request.read.from = ReadFrom::leader;
    return next_.submit(std::move(request), deadline, to, lock_wait);
  }
  // The slices of a large read are not checked for locks, so they never come from a stale state.
  const bool is_safe = is_stale && !request.read.is_sliced && ts <= safe_timestamps_.of(*range);
  const std::size_t bytes = request.size_bytes();
  const auto [ticket, call] = calls_.add({std::move(request)}, deadline, to, bytes);
  if (call != nullptr && is_safe) {
    shared_.key_space.submit(call->request, call->deadline,
                             ReplyCallback::to<&ReplicaReads::on_stale_reply>(this, ticket));
  } else if (call != nullptr) {
    ask_leader(*call);
  }
  return ticket;
}

/// A lock in a stale state may have been resolved long ago, and its transaction's outcome may be garbage collected.
void ReplicaReads::on_stale_reply(std::uint64_t ticket, const Reply& reply) {
  Calls::Call* call = calls_.find(ticket);
  if (call != nullptr && !reply.transactional().errors.empty()) {
    ask_leader(*call);
    return;
  }
  if (reply.code == ReplyCode::done) {
    context_.trace("transactions.stale_read", RangeId());
    ++shared_.counts.stale_reads;
  }
  calls_.pass(ticket, reply);
}

void ReplicaReads::ask_leader(Calls::Call& call) {
  const LocalRange* range = shared_.ranges.find(call.request.range);
  if (range == nullptr || range->is_leader || !shared_.range_table.is_linked(range->leader)) {
    leave_to_leader(call);
  } else if (snapshot_of(call.request) == mvcc::kLatest) {
    serve(call, Term());
  } else {
    call.asked_at = context_.now();
    const auto& read = requests_[range->leader].reads.emplace_back(call.ticket, encode_request(call.request));
    request_bytes_ += read.request.size();
    request_bytes_ >= kFullRequestBytes ? flush(0) : flush_later();
  }
}

void ReplicaReads::on_response(const ReplicaReadResponse& response) {
  if (response.call.incarnation != context_.incarnation) {
    return;
  }
  for (const ReplicaReadResponse::Read& read : response.reads) {
    if (Calls::Call* call = calls_.find(read.ticket); call != nullptr && call->asked_at) {
      read.term.is_none() ? leave_to_leader(*call) : serve(*call, read.term);
    }
  }
}

void ReplicaReads::serve(Calls::Call& call, Term term) {
  context_.trace("transactions.replica_read", call.request.range);
  ++shared_.counts.replica_reads;
  call.asked_at.reset();
  call.request.read.from = ReadFrom::any_replica;
  shared_.key_space.submit(std::move(call.request), call.deadline,
                           ReplyCallback::to<&ReplicaReads::on_reply>(this, call.ticket), term);
}

void ReplicaReads::leave_to_leader(Calls::Call& call) {
  call.asked_at.reset();
  call.request.read.from = ReadFrom::leader;
  next_.submit(std::move(call.request), call.deadline, ReplyCallback::to<&ReplicaReads::on_reply>(this, call.ticket));
}

void ReplicaReads::on_sweep(std::uint64_t, Calls::Call& call, CallStatus status) {
  if (status == CallStatus::timed_out) {
    calls_.finish(call, {.code = ReplyCode::unavailable, .reason = "timed out: this replica has not served the read"});
  } else if (status != CallStatus::pending) {
    calls_.finish(call, rejection_of(status));
  } else if (call.asked_at && context_.now() >= *call.asked_at + context_.election_timeout / kPartOfElectionTimeout) {
    leave_to_leader(call);
  }
}

// ---- on the leader ------------------------------------------------------------------------------------------

void ReplicaReads::on_request(NodeId from, const ReplicaReadRequest& request) {
  for (const ReplicaReadRequest::Read& one : request.reads) {
    std::optional<Request> read = decode_request(one.request);
    const LocalRange* range = read && snapshot_of(*read) != 0 ? shared_.led(read->range) : nullptr;
    const Recorded recorded{from, request.call.incarnation, {one.ticket, range == nullptr ? Term() : range->term}};
    const std::uint64_t key = context_.new_ticket();
    if (range == nullptr ||
        commits_.admit_replica_read(std::move(*read), ReplyCallback::to<&ReplicaReads::on_unblocked>(this, key))) {
      respond(recorded);
    } else {
      blocked_.emplace(key, recorded);
    }
  }
}

void ReplicaReads::on_unblocked(std::uint64_t key, const Reply& reply) {
  Recorded recorded = blocked_.extract(key).mapped();
  recorded.read.term = reply.code == ReplyCode::done ? recorded.read.term : Term();
  respond(recorded);
}

void ReplicaReads::respond(const Recorded& recorded) {
  responses_[{recorded.follower, recorded.incarnation}].reads.push_back(recorded.read);
  flush_later();
}

// ---- messages -----------------------------------------------------------------------------------------------

void ReplicaReads::flush_later() {
  if (!context_.pending_calls.is_stopped() && !std::exchange(is_flush_scheduled_, true)) {
    context_.loop.defer(Callback<>::to<&ReplicaReads::flush>(this));
  }
}

void ReplicaReads::flush(std::uint64_t) {
  is_flush_scheduled_ = false;
  request_bytes_ = 0;
  for (auto& [leader, request] : std::exchange(requests_, {})) {
    request.call.incarnation = context_.incarnation;
    shared_.send(leader, std::move(request));
  }
  for (auto& [follower, response] : std::exchange(responses_, {})) {
    response.call.incarnation = follower.second;
    shared_.send(follower.first, std::move(response));
  }
}

}  // namespace quorate::ranges
