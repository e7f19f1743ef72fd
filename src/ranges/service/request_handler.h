#pragma once
// Handles the requests to the ranges that this node leads, and replica reads: one table and one timer for all ranges.
//
//   held --> proposed --> completed       held --> reading --> fetching --> completed
//     ^---------+ certainly not appended    ^---------+ the ReadIndex was dropped
//
// Invariants:
//   1. A request completes once, at the end of a loop iteration.
//   2. A write that may have been appended is never proposed again, and never reported as rejected, unless it was
//      applied without effect.
//   3. A read sees everything that was committed before it arrived, unless it asks for ReadFrom::applied_state.
//   4. The number of requests and their bytes are bounded; further ones are `busy`.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "ranges/service/cluster_view.h"
#include "ranges/store/range_reader.h"

namespace quorate::ranges {

class RequestHandler {
 public:
  RequestHandler(Context& context, const RangeTable& range_table, const LocalRanges& ranges, const ClusterView& cluster,
                 RangeReader& reader);

  /// Implements KeySpace::submit().
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Term term = {});
  /// Implements KeySpace::read_slice().
  Ticket read_slice(std::uint64_t view, Instant deadline, ReplyCallback to);

  // ---- see RangeEvents
  void on_command_applied(const group::RequestOrigin& origin, Reply reply);
  void on_dropped(Ticket ticket, consensus::Dropped::Outcome outcome);
  void on_read_ready(LocalRange& range, Ticket ticket);
  void on_leader_changed(LocalRange& range);

 private:
  enum class Stage : std::uint8_t { held, proposed, reading, fetching };
  struct State {
    Request request{};
    Term term{};  ///< if set, the request may be served only in this term
    Stage stage = Stage::held;
    bool is_in_range_list = false;   ///< see LocalRange::held
    std::uint64_t budget_bytes = 0;  ///< see policy/write_budget.h; 0 until the write is first placed
  };
  struct Reservation {
    std::uint64_t bytes = 0;
    /// This deadline is needed because the replica may be removed before it reports the outcome.
    Instant expires;
  };
  using Table = service::PendingCalls<State, Reply>;
  using Waiting = Table::Call;

  /// Returns the pending request with this ticket, or null if there is none in `stage`.
  [[nodiscard]] Waiting* find(Ticket ticket, Stage stage);
  void place(Waiting& waiting);
  void begin_read(Waiting& waiting, LocalRange& range);
  void place_without_leading(Waiting& waiting, LocalRange* range);
  void hold(std::vector<Ticket>& list, Ticket ticket);
  /// False if the write must wait, or was refused.
  [[nodiscard]] bool admit(Waiting& waiting, group::Replica& replica);
  void release(Ticket ticket);
  /// Retries the writes that wait for a reservation, oldest first.
  void place_unreserved();
  void propose(Waiting& waiting, LocalRange& range);
  void on_read(std::uint64_t ticket, Reply&& reply);
  void finish(Waiting& waiting, Reply reply);
  void end_early(Waiting& waiting, std::string_view when);
  void on_sweep(std::uint64_t, Waiting& waiting, CallStatus status);
  /// The size of the keys and values in the replies that will be delivered at the end of the loop iteration.
  [[nodiscard]] std::size_t undelivered_bytes() const {
    return waiting_.has_undelivered_responses() ? reply_bytes_ : 0;
  }

  Context& context_;
  const RangeTable& range_table_;
  const LocalRanges& ranges_;
  const ClusterView& cluster_;
  RangeReader& reader_;
  Table waiting_;
  /// The budgets of the unapplied writes of all ranges, including those whose clients have gone.
  std::map<Ticket, Reservation> reservations_;
  std::uint64_t reserved_bytes_ = 0;
  std::set<Ticket> unreserved_;  ///< the writes that wait for a reservation; some may have ended
  std::size_t reply_bytes_ = 0;  ///< key and value bytes in undelivered replies; stale if there are none
  /// Requests for ranges that a split is about to create. May include requests that have already completed.
  std::vector<Ticket> awaiting_split_;
};

}  // namespace quorate::ranges
