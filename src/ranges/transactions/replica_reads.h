#pragma once
// Serves gets and scans on followers: replica reads, and stale reads at or below the safe timestamp.
//
//   stale read ---> applied state, if it is at or below the safe timestamp and finds no lock
//       | otherwise
//   replica read ---> tell the leader the timestamp and keys ---> ReadIndex ---> applied state
//       | if any step fails
//   an ordinary read, which sends the client to the leader
//
// Invariant: the leader records a replica read like its own, and responds once the commits that block it are applied.
// The ReadIndex round begins afterwards, and must end in the same term. Otherwise another leader may have missed the
// read. Both messages are batched per loop iteration. Owned by Transactions, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "ranges/transactions/lock_wait_manager.h"
#include "ranges/transactions/safe_timestamps.h"

namespace quorate::ranges {

class ReplicaReads {
 public:
  ReplicaReads(TransactionContext& shared, SafeTimestamps& safe_timestamps, ConcurrencyManager& commits,
               LockWaitManager& next)
      : shared_(shared), context_(shared.context), safe_timestamps_(safe_timestamps), commits_(commits), next_(next) {}

  /// Passes all requests on, except reads that a follower may serve. For the arguments, see Transactions::submit().
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Duration lock_wait = {});

  void on_request(NodeId from, const ReplicaReadRequest& request);
  void on_response(const ReplicaReadResponse& response);

 private:
  struct Held {
    Request request{};
    std::optional<Instant> asked_at{};  ///< set while it waits for the leader's response
  };
  using Calls = service::PendingCalls<Held, Reply>;
  /// Identifies a read on the follower that serves it, and has the term in which this node recorded it.
  struct Recorded {
    NodeId follower;
    Incarnation incarnation;
    ReplicaReadResponse::Read read;
  };

  void on_stale_reply(std::uint64_t ticket, const Reply& reply);
  void ask_leader(Calls::Call& call);
  /// Serves the read after a ReadIndex round. If `term` is set, that round must end in it.
  void serve(Calls::Call& call, Term term);
  void leave_to_leader(Calls::Call& call);
  void on_reply(std::uint64_t ticket, const Reply& reply) { calls_.pass(ticket, reply); }
  void on_sweep(std::uint64_t, Calls::Call& call, CallStatus status);

  void on_unblocked(std::uint64_t key, const Reply& reply);
  void respond(const Recorded& recorded);
  void flush_later();
  void flush(std::uint64_t);

  TransactionContext& shared_;
  Context& context_;
  SafeTimestamps& safe_timestamps_;
  ConcurrencyManager& commits_;
  LockWaitManager& next_;
  Calls calls_{shared_.call_options(), Calls::OnSweep::to<&ReplicaReads::on_sweep>(this)};
  std::map<std::uint64_t, Recorded> blocked_;  ///< other nodes' reads that wait for a commit on this leader
  // The messages of this loop iteration.
  std::map<NodeId, ReplicaReadRequest> requests_;
  std::size_t request_bytes_ = 0;
  std::map<std::pair<NodeId, Incarnation>, ReplicaReadResponse> responses_;
  bool is_flush_scheduled_ = false;
};

}  // namespace quorate::ranges
