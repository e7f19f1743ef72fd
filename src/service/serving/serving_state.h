#pragma once
// Decides whether this member serves the clients of one group, and says why not
// (docs/internals/design/faults.md#the-serving-state).
//
//   awaiting_leader <--> catching_up --has caught up--> serving <----------------------+
//          |                  |                            | lags by max_lag           | has stayed current
//          v                  | has caught up, but lags    v                           |
//     quarantined             +-------------------------> behind <--is current--> on_probation
//
// A restarted member replays its log, but the log does not record how much of it was committed. So at first its state
// may be older than one that it has served before. It has "caught up" once it has applied a read index or a write that
// it requested after the start. That covers everything that any member has ever served (Ongaro's thesis, 6.4).
//
// Invariants:
//   1. Once a member has caught up, that stays true. Safety depends on nothing else here.
//   2. A member leaves `serving` only in on_tick(), and so never inside a request.
// Pure. Owned by the group's service, on the loop.

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/time.h"
#include "service/response.h"
#include "service/serving/lag_meter.h"

namespace quorate::service {

/// The reason why a member applies no entries, if its node knows one. A lag counts with or without it.
enum class Obstacle : std::uint8_t {
  none,
  quarantine,
  log_repair,
  full_disk,
  full_inodes,
  full_memory,
  slow_disk,
  snapshot,
  removal,
  slow_link,
  cpu_limit
};

/// True if the member drops entries, because a resource is exhausted.
[[nodiscard]] inline bool is_full_resource(Obstacle obstacle) {
  return obstacle == Obstacle::full_disk || obstacle == Obstacle::full_inodes || obstacle == Obstacle::full_memory;
}

/// The node's observations for one tick.
struct ServingFacts {
  LogIndex applied{};                       ///< the last entry that clients can see here
  std::optional<GroupProgress> progress{};  ///< see LagMeter::observe()
  bool do_most_voters_serve = false;        ///< this member is not counted as one that serves
  /// How long a leader has been sending a snapshot. It shows a lag even if the peers are too old to report progress.
  Duration snapshot_time{};
  Obstacle obstacle = Obstacle::none;
};

class ServingState {
 public:
  enum class Phase : std::uint8_t { awaiting_leader, catching_up, serving, behind, on_probation, quarantined };

  /// For this many election timeouts, clients wait for a starting member. That is long enough to elect a leader.
  static constexpr int kStartTimeouts = 5;
  /// The longest probation, in multiples of `max_lag`.
  static constexpr int kLongestProbation = 5;

  /// `max_lag`: see ServiceConfig.
  ServingState(Instant now, Duration election_timeout, Duration max_lag);

  void on_leader_changed(bool has_leader, Instant now);
  /// Call it when this member has applied a read index or a write that it requested after the start.
  void on_caught_up(LogIndex applied, Instant now);
  /// Call it many times per `max_lag`.
  void on_tick(const ServingFacts& facts, Instant now);

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] bool is_serving() const { return phase_ == Phase::serving; }
  /// True if the local state may be exposed, because it is at least as new as any that this member has exposed before.
  [[nodiscard]] bool has_caught_up() const {
    return phase_ == Phase::serving || phase_ == Phase::behind || phase_ == Phase::on_probation;
  }
  /// True if the group has removed this member. It counts as behind, because it gets no further entries.
  [[nodiscard]] bool is_removed() const { return phase_ == Phase::behind && obstacle_ == Obstacle::removal; }
  /// True if entries arrive as fast as the link from the leader allows.
  [[nodiscard]] bool waits_for_link() const { return obstacle_ == Obstacle::slow_link; }
  /// `ok` if has_caught_up(). Otherwise `waits_for_leader` or `catching_up`.
  [[nodiscard]] Outcome catch_up_state() const;
  /// Until this time, local reads wait for has_caught_up(). Later ones are refused at once.
  [[nodiscard]] Instant waits_until() const;
  /// True if a write or a linearizable read would probably time out.
  [[nodiscard]] bool is_far_behind(Instant now) const;
  /// True if clients must be disconnected or refused, so that they use another member.
  [[nodiscard]] bool sends_clients_away(Instant now) const;
  /// True if new gRPC connections must wait, so that their clients stay on other members without seeing an error. Only
  /// a starting member does that. If it gets stuck, it admits them for diagnosis and backups.
  [[nodiscard]] bool holds_new_clients(Instant now) const;
  /// Why the member does not serve, as a clause that begins with "it". Empty if it serves.
  [[nodiscard]] std::string reason() const;

 private:
  [[nodiscard]] Phase next_phase(const ServingFacts& facts, Instant now) const;
  [[nodiscard]] Duration next_probation(Instant now) const;
  [[nodiscard]] bool is_current(Duration lag) const;
  [[nodiscard]] bool is_overdue(Instant now) const { return now - since_ >= start_limit_; }
  [[nodiscard]] bool is_behind_since_start() const { return phase_ == Phase::behind && probation_ == Duration(); }
  void become(Phase next, Instant now);

  Duration start_limit_;
  Duration max_lag_;
  Instant started_;
  Instant last_tick_;
  LagMeter meter_;
  Obstacle obstacle_ = Obstacle::none;  ///< as of the last tick

  Phase phase_ = Phase::awaiting_leader;
  Instant since_;  ///< when the phase began
  /// How long the member must be current before it serves again. Zero until it leaves `serving` for the first time.
  Duration probation_{};
};

}  // namespace quorate::service
