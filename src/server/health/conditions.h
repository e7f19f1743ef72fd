#pragma once
// Finds out what an operator must know about a running node. It gets facts about once a second, and returns the
// conditions that began or ended.
//
// Invariants:
//   1. There is one event when a condition begins and one when it ends, and none between.
//   2. The same condition of the same member begins at most once a minute, however often it changes.
//   3. A condition that the facts no longer tell ends without an event. For example, only the leader knows which
//      members are behind.
// Pure: the caller has the clock, and condition_report.h has the texts. Owned by ConditionWatch.

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace quorate::server {

enum class Condition : std::uint8_t {
  no_leader,
  member_silent,
  member_behind,
  clock_differs,
  alarm_no_space,
  alarm_corrupt,
  disk_slow,
  disk_nearly_full,
};

struct PeerFacts {
  NodeId node;
  bool answers = false;                    ///< the link to it works
  std::optional<LogIndex> match{};         ///< the log is durable there up to this index; only the leader knows it
  std::optional<Duration> clock_offset{};  ///< its wall clock minus ours
};

struct NodeFacts {
  NodeId self;
  std::size_t voters = 0;
  std::size_t reachable = 0;  ///< voters, this member included
  std::size_t needed = 0;     ///< voters that must be reachable for a quorum
  bool has_leader = false;
  LogIndex commit;
  std::vector<PeerFacts> peers;
  std::vector<std::pair<Condition, NodeId>> alarms;  ///< only alarm_*
  Duration longest_sync{};                           ///< of the log, since the last facts
  std::uint64_t disk_free_bytes = 0;
  std::uint64_t disk_bytes = 0;  ///< 0: unknown
};

struct ConditionEvent {
  Condition condition = Condition::no_leader;
  NodeId member;  ///< the member that has the condition
  bool is_over = false;
  Instant since;  ///< when it began

  friend bool operator==(const ConditionEvent&, const ConditionEvent&) = default;
};

/// True if less than 2 GiB and less than a tenth of the disk are free.
[[nodiscard]] bool is_nearly_full(std::uint64_t free_bytes, std::uint64_t disk_bytes);

class Conditions {
 public:
  static constexpr Duration kRepeatInterval = std::chrono::minutes(1);
  static constexpr Duration kSilence = std::chrono::seconds(3);  ///< time that a member may need to restart
  /// Time to get the entries that were committed before
  static constexpr Duration kBehind = std::chrono::seconds(15);
  static constexpr Duration kClockOffset = std::chrono::seconds(1);  ///< as etcd
  static constexpr std::uint64_t kDiskFreeBytes = 2ULL << 30;        ///< or a tenth of the disk, if that is less

  explicit Conditions(Duration election_timeout) : election_timeout_(election_timeout) {}

  /// The conditions that began or ended since the last call. `now` must not decrease.
  [[nodiscard]] std::vector<ConditionEvent> observe(Instant now, const NodeFacts& facts);
  /// The reported conditions that have not ended.
  [[nodiscard]] std::vector<ConditionEvent> present() const;

 private:
  using Key = std::pair<Condition, NodeId>;
  struct State {
    std::optional<Instant> since;     ///< since when the condition holds
    std::optional<Instant> reported;  ///< when its begin was last reported
    bool is_reported = false;         ///< its begin was reported, and its end was not
    bool is_known = false;            ///< the current facts tell whether it holds
  };
  /// The index that a member must reach to count as up to date.
  struct Target {
    LogIndex match;
    Instant since;
  };

  void judge(Key key, bool holds, Instant since, Duration patience);
  void judge_peer(const PeerFacts& peer, LogIndex commit);
  void judge_disk(const NodeFacts& facts);
  [[nodiscard]] bool is_reported(Key key) const;

  const Duration election_timeout_;
  Instant now_;
  std::map<Key, State> states_;
  std::map<NodeId, Target> targets_;
  std::optional<Instant> slow_sync_;  ///< time of the last one
  std::vector<ConditionEvent> events_;
};

}  // namespace quorate::server
