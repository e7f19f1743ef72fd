#pragma once
// The requests to the ranges that this node leads: one table and one timer for all ranges.
//
//   held --> proposed --> answered        held --> reading --> fetching --> answered
//     ^---------+ certainly not appended    ^---------+ the round was dropped
//
// Invariants:
//   1. A request is answered once, at the end of a loop iteration.
//   2. A write that may have been appended is never proposed again, and never answered with a refusal.
//   3. A read is answered from a state that has everything that was committed before it came.
//   4. The number of requests and their bytes are bounded; further ones are `busy`.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <vector>

#include "ranges/service/cluster_view.h"
#include "ranges/store/range_reader.h"
#include "service/request_budget.h"

namespace quorate::ranges {

class Requests {
 public:
  Requests(Context& context, const Directory& directory, const LocalRanges& ranges, const ClusterView& cluster,
           RangeReader& reader);
  ~Requests();
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;

  /// See KeySpace.
  Ticket submit(Request request, Instant deadline, ReplyTo to, Term term = {});
  void abandon(Ticket ticket);
  void shut_down();
  [[nodiscard]] bool is_answering() const { return !waiting_.empty(); }

  // ---- see RangeEvents
  void on_executed(const state::RequestOrigin& origin, Reply reply);
  void on_dropped(Ticket ticket, consensus::Dropped::Outcome outcome);
  void on_read_ready(LocalRange& range, Ticket ticket);
  void on_leader_changed(LocalRange& range);

 private:
  enum class Stage : std::uint8_t { held, proposed, reading, fetching, answered };
  struct Waiting {
    Request request{};
    ReplyTo to{};
    Instant began{};
    Instant deadline{};
    Term term{};  ///< see KeySpace::submit()
    std::size_t bytes = 0;
    Stage stage = Stage::held;
    bool is_in_range_list = false;  ///< see LocalRange::held
  };
  struct Answer {
    Ticket ticket = 0;
    Reply reply{};
  };

  /// Null unless the request is in this stage.
  [[nodiscard]] Waiting* find(Ticket ticket, Stage stage);
  void place(Ticket ticket, Waiting& waiting);
  void place_without_leading(Ticket ticket, Waiting& waiting, LocalRange* range);
  void propose(Ticket ticket, Waiting& waiting, LocalRange& range);
  void on_read(std::uint64_t ticket, Reply&& reply);
  void finish(Ticket ticket, Waiting& waiting, Reply reply);
  void end_early(Ticket ticket, Waiting& waiting, std::string_view when);
  void deliver(std::uint64_t);
  void release(std::map<Ticket, Waiting>::iterator waiting);
  void sweep(std::uint64_t);

  Context& context_;
  const Directory& directory_;
  const LocalRanges& ranges_;
  const ClusterView& cluster_;
  RangeReader& reader_;
  service::RequestBudget& budget_;
  std::map<Ticket, Waiting> waiting_;
  std::size_t bytes_ = 0;
  std::vector<Answer> answers_;
  std::size_t undelivered_bytes_ = 0;  ///< the keys and values in `answers_`
  std::vector<Ticket> unborn_;         ///< requests for ranges that a split is about to make; some may have ended
  bool is_stopped_ = false;
  env::Timer timer_;
};

}  // namespace quorate::ranges
