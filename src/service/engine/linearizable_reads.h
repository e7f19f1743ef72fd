#pragma once
// Serves reads. All linearizable reads of a loop iteration share one read-index round. Local reads need a round only
// while this member is catching up after a start (service/serving/serving_state.h). On the leader, lease renewals and
// TTL queries use the same rounds.
//
// Invariants:
//   1. A linearizable read is served from a state that includes everything that was committed when the read arrived.
//      Its round begins after that (thesis 6.4).
//   2. A round that was dropped or timed out is retried until the requests' deadlines. Reads are idempotent.
//   3. A round that timed out still serves its reads if it succeeds first. Otherwise a follower whose entries take
//      longer than the timeout would serve none.
// Owned by the group's service, on the loop.

#include <deque>
#include <vector>

#include "service/engine/engine_context.h"

namespace quorate::service {

class Reads {
 public:
  /// Renewals, TTL queries and membership changes also wait for read-index rounds, but are served elsewhere.
  /// `confirmed` is called for each such request once its round has succeeded.
  Reads(EngineContext& context, Callback<Request&> confirmed) : context_(context), confirmed_(confirmed) {}

  /// Adds the request to this loop iteration's read round, or serves it immediately if it needs no round.
  void add(Request& request);
  /// Reads the current applied state. The response is delivered at the end of the loop iteration.
  void serve(Request& request);

  /// These two handle the result of a read round. They return false if `request_id` does not belong to a round.
  bool on_ready(RequestId request_id);
  bool on_dropped(RequestId request_id);
  /// Retries the rounds that were dropped or have waited too long. Does nothing without a leader, because the core
  /// would drop the round immediately.
  void retry();
  /// The requests that wait for a round. Some may have ended meanwhile.
  [[nodiscard]] std::vector<Ticket> waiting() const;
  [[nodiscard]] bool has_waiting() const { return !next_.empty() || !dropped_.empty() || !rounds_.empty(); }

 private:
  struct Round {
    RequestId request_id;
    Instant began;
    LogIndex committed;  ///< when it began
    std::vector<Ticket> requests;
  };

  void begin_round(std::uint64_t);
  [[nodiscard]] static bool take_round(std::deque<Round>& rounds, RequestId request_id, std::vector<Ticket>& requests);
  void keep_overdue(Round round);

  EngineContext& context_;
  Callback<Request&> confirmed_;
  std::vector<Ticket> next_;     ///< reads for the round that begins at the end of this loop iteration
  std::deque<Round> rounds_;     ///< rounds in progress, oldest first
  std::deque<Round> overdue_;    ///< rounds that timed out, with only their reads and barriers; oldest first
  std::vector<Ticket> dropped_;  ///< reads whose ReadIndex request the core dropped; they wait for retry()
  /// How much longer than usual a round may take. It grows when rounds are given up: over slow links, each response
  /// would otherwise come too late. A fast round resets it.
  Duration backoff_{};
  bool is_scheduled_ = false;
};

}  // namespace quorate::service
