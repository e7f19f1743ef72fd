#pragma once
// Logs the idle times of the leases that a leader has inherited, so that the next leader continues their countdown.
// docs/internals/design/replication.md#lease-expiry has the safety argument.
//
// Invariants:
//   1. No renewal is acknowledged while its lease has an idle time, or a proposed checkpoint could give it one.
//   2. Idle times are read from the state only after a read round of this term.
//   3. Time is logged only after a read round that began after it.
//   4. At most one checkpoint that raises idle times is in flight.
// Owned by the group's Lessor, on the loop.

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "service/engine/engine_context.h"
#include "service/engine/linearizable_reads.h"
#include "service/engine/write_router.h"

namespace quorate::service {

class LeaseCheckpoints {
 public:
  LeaseCheckpoints(EngineContext& context, Reads& reads, WriteRouter& writes, LeaseExpiryTimes& times)
      : context_(context), reads_(reads), writes_(writes), times_(times) {}

  /// Call when this node becomes leader, with the leases of its applied state.
  void start(std::span<const Expiring> leases);
  void stop() { led_ = {.number = led_.number + 1}; }
  void on_term_applied(Term term) { fenced_term_ = term; }
  /// Returns true if an earlier leader has proposed the entry that is creating the lease.
  bool on_created(std::int64_t id);
  void on_removed(std::int64_t id) { led_.silent.erase(id); }
  /// Shortens the expiry times by the logged idle times, once per term. Call after a read round of this term.
  void load();
  /// Returns false if the renewal must wait for a checkpoint. Call after load().
  [[nodiscard]] bool admit_renewal(std::int64_t id);

  /// The time until the next tick(). It is shorter at first, so that short terms count too.
  [[nodiscard]] Duration interval() const;
  void tick(Duration passed);
  [[nodiscard]] bool is_writing() const { return led_.is_writing; }

 private:
  struct Leadership {
    std::uint64_t number = 0;  ///< identifies its callbacks
    Term term{};
    LogIndex inherited_end{};
    bool is_loaded = false;
    bool is_confirming = false;
    bool is_writing = false;
    /// How long this node has led so far, without pauses of the process.
    Duration time{};
    Duration pass_time{};  ///< the value of `time` that the latest pass over `silent` logs
    /// The next id of that pass; nullopt unless the pass is confirmed and incomplete.
    std::optional<std::int64_t> next_id{};
    /// The inherited leases without a renewal in this term, and their idle times in ms when it began.
    std::map<std::int64_t, std::uint64_t> silent{};
    std::set<std::int64_t> marked{};       ///< the leases that have an idle time, or may get one
    std::set<std::int64_t> to_clear{};     ///< the marked leases whose renewals wait
    std::vector<std::int64_t> clearing{};  ///< the part of `to_clear` that is in flight
  };

  void on_confirmed(std::uint64_t number, const Response& response);
  void write();
  void on_written(std::uint64_t number, const Response& response);

  EngineContext& context_;
  Reads& reads_;
  WriteRouter& writes_;
  LeaseExpiryTimes& times_;
  Leadership led_{};
  Term fenced_term_;  ///< no checkpoint or expiry of an earlier term can take effect any more
};

}  // namespace quorate::service
