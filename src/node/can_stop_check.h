#pragma once
// Checks whether a given member (the target) can safely stop now, or lose its disk, for all groups of all services.
// Every check runs these steps anew:
//
//   1. A ping round finds the members that respond and are not stopping.
//   2. Each responder checks the groups that it leads. The voters that responded, excluding the target, must form a
//      quorum, and must have the whole log that the leader had when the request arrived.
//   3. Each responder lists the groups in which the target may vote. Each of these groups must have a leader.
//
// Invariant: anything unknown blocks the stop. Messages: docs/internals/formats/health.md.
// Owned by the node, on its loop.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/timer.h"

namespace quorate::node {

class Node;

class CanStopCheck {
 public:
  /// Receives the result of a check. `blocker` says why the member must not stop; it is empty if the member may stop.
  using Done = std::function<void(const std::string& blocker)>;

  /// The check's messages are sent on the service channel of the group `carrier`, which must have a log and run on all
  /// members.
  CanStopCheck(Node& node, GroupId carrier);

  /// Checks whether `member` can safely stop, and calls `done` once, unless this node is destroyed first. A check takes
  /// three election timeouts at most, and checks of different members run one at a time. Two members may each pass
  /// although they cannot both stop, so stop one at a time.
  void start_check(NodeId member, Done done);

  [[nodiscard]] static bool is_message(ByteView bytes);
  void on_message(NodeId from, ByteView bytes);

 private:
  struct Message {
    bool is_response = false;
    std::uint64_t process = 0;  ///< identifies the requesting process
    std::uint64_t round = 0;
    NodeId member{};
    std::set<NodeId> alive{};  ///< the members that responded to the initial ping; empty in that ping itself
    std::string blocker{};
    std::set<GroupId> led{};
    std::set<GroupId> held{};  ///< groups in which `member` may be a voter
  };
  /// The state of a check in progress that this node has started.
  struct Check {
    Message findings{};
    std::set<NodeId> awaited{};
    bool is_ping_round = true;
    Instant deadline{};
    std::vector<Done> done{};
  };
  /// This node's evaluation of whether its groups can tolerate the stop, made for the node that runs the stop check.
  struct Evaluation {
    Message response{};
    std::vector<GroupId> unseen{};
    /// For each group that this node leads and that is not yet safe: the log index that the other voters must reach.
    std::map<GroupId, LogIndex> unmet{};
    Instant deadline{};
  };

  void begin_check();
  void begin_round(Check& check, const std::set<NodeId>& members, Duration time);
  void end_round();
  [[nodiscard]] std::string conclude(const Check& check) const;
  void on_request(NodeId from, Message request);
  void on_response(NodeId from, Message response);
  /// Evaluates the next slice of groups. Returns true when the evaluation is complete.
  [[nodiscard]] bool evaluate(Evaluation& evaluation) const;
  /// Returns nullopt if the group keeps a quorum without the member. Otherwise returns the other voters that do not
  /// count because they did not respond or lack log entries.
  [[nodiscard]] std::optional<std::vector<NodeId>> missing_voters(GroupId group, LogIndex index,
                                                                  const Message& request) const;
  void send(NodeId to, const Message& message);
  void on_tick(std::uint64_t);
  void schedule_tick(Duration pause);

  Node& node_;
  const GroupId carrier_;
  std::deque<std::pair<NodeId, Done>> waiting_;
  std::optional<Check> check_;
  std::map<NodeId, Evaluation> evaluations_;  ///< keyed by the requesting node
  std::uint64_t rounds_ = 0;
  env::Timer timer_;
};

}  // namespace quorate::node
