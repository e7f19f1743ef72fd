#pragma once
// A node's record of its last hour, for the web UI: events such as elections, and measurements of its disk and of the
// network.
//
// Invariants:
//   1. Memory is bounded: at most kMaxEvents events and kMaxSamples samples. The oldest are dropped first.
//   2. Consecutive identical events are merged into one with a count. So a node that campaigns for hours keeps its
//      other events.
// Nothing is written to disk: after a restart the history is empty. Owned by the node, on its loop.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/contract/effect.h"
#include "env/clock.h"

namespace quorate::history {

enum class EventKind : std::uint8_t { start, leader, election, members, snapshot, condition, recovery };
[[nodiscard]] std::string_view name_of(EventKind kind);

struct Event {
  std::int64_t unix_ms = 0;  ///< when it last happened
  EventKind kind = EventKind::start;
  std::string text;  ///< what this node did, without its name, such as "follows n1 in term 7"
  std::uint64_t times = 1;
  NodeId leader{};  ///< the leader from this event on, in `term`; none: the event is not about a leader
  Term term{};
  std::string finding{};  ///< the kind of the health::Finding that `text` describes, if any
};

struct RoundTrip {
  NodeId node;
  Duration time{};
};

/// Raw measurements, which the node takes once a second.
struct Reading {
  std::uint64_t syncs = 0;  ///< log syncs since the node started
  Duration sync_time{};     ///< total time of those syncs
  Duration longest_sync{};  ///< the longest sync since the last reading
  LogIndex commit;
  std::vector<RoundTrip> round_trips;  ///< measured by the last heartbeats
};

/// The measurements of one kSampleInterval.
struct Sample {
  std::int64_t unix_ms = 0;  ///< the end of the sample
  Duration mean_sync{};      ///< 0 if there was no sync
  Duration longest_sync{};
  std::uint64_t committed = 0;         ///< number of log entries committed in the interval
  std::vector<RoundTrip> round_trips;  ///< the longest round trip to each peer
};

/// The current leader, as this node knows it.
struct Leadership {
  NodeId leader;              ///< none: not known
  std::int64_t since_ms = 0;  ///< Unix time
  std::string cause;          ///< why there was an election; only on the leader itself
};

class NodeHistory {
 public:
  static constexpr std::size_t kMaxEvents = 256;
  static constexpr std::size_t kMaxSamples = 360;
  static constexpr Duration kSampleInterval = std::chrono::seconds(10);

  explicit NodeHistory(const env::Clock& clock) : clock_(clock) {}

  void add(EventKind kind, std::string text, std::string_view finding = {}) {
    add({.kind = kind, .text = std::move(text), .finding = std::string(finding)});
  }
  /// Records a role change. `leader` is the name of change.leader.
  void on_role_changed(const consensus::RoleChanged& change, std::string_view leader);
  void on_peer_down(NodeId node);
  void observe(Reading reading);

  [[nodiscard]] const std::deque<Event>& events() const { return events_; }
  [[nodiscard]] const std::deque<Sample>& samples() const { return samples_; }
  [[nodiscard]] const Leadership& leadership() const { return leadership_; }

 private:
  void add(Event event);

  const env::Clock& clock_;
  std::deque<Event> events_;
  std::deque<Sample> samples_;
  Leadership leadership_;
  Term term_;                               ///< the term of leadership_
  std::string_view cause_;                  ///< why this node started to campaign
  NodeId last_leader_;                      ///< the last known leader; kept while there is none
  std::optional<Instant> leader_unlinked_;  ///< when the link to that leader ended
  Sample current_;                          ///< the sample that is being collected
  Instant began_;                           ///< when current_ began
  Reading first_;                           ///< the node's counters when current_ began
  bool has_first_ = false;
};

}  // namespace quorate::history
