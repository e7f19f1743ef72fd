#pragma once
// Checks whether a given member (the target) can safely stop now, or lose its disk, for all groups of all services.
// Every check runs these steps anew:
//
//   1. A ping round finds the members that respond and are not stopping. They report their missing links, and their
//      state machines that do not respond.
//   2. Each responder checks the groups that it leads. Without the target, a quorum must remain that is linked to one
//      of its voters. A voter counts if it has responded, can store and apply entries, and has the whole log that the
//      leader had when the request arrived.
//   3. Each responder lists the groups in which the target may vote. Each of these groups must have a leader.
//   4. Each responder checks that none of its links needs the target as a relay.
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
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "env/timer.h"
#include "node/context/service.h"
#include "node/interface/node_access.h"

namespace quorate::node {

class CanStopCheck {
 public:
  /// Receives the result of a check. `blocker` says why the member must not stop; it is empty if the member may stop.
  using Done = std::function<void(const std::string& blocker)>;

  /// The check's messages are sent on the service channel of the group `carrier`, which must have a log and run on all
  /// members.
  CanStopCheck(NodeAccess& node, GroupId carrier);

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
    std::set<GroupId> held{};                        ///< groups in which `member` may be a voter
    std::set<std::pair<NodeId, NodeId>> unlinked{};  ///< the first has no link to the second
    std::set<std::pair<NodeId, GroupId>> stopped{};  ///< state machines that do not respond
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
    StateMachineProbes probes{};  ///< only in the ping round
    std::vector<GroupId> unseen{};
    /// For each group that this node leads and that is not yet safe: the log index that the other voters must reach.
    std::map<GroupId, LogIndex> unmet{};
    Instant deadline{};
  };
  /// Why a group cannot do without the target.
  struct Shortfall {
    std::vector<std::string> reasons{};
    bool may_end_soon = false;
  };

  void begin_check();
  void begin_round(Check& check, const std::set<NodeId>& members, Duration time);
  void end_round();
  [[nodiscard]] std::string conclude(const Check& check) const;
  void on_request(NodeId from, Message request);
  void on_response(NodeId from, Message response);
  /// Evaluates the next slice of groups. Returns true when the evaluation is complete.
  [[nodiscard]] bool evaluate(Evaluation& evaluation) const;
  /// Like evaluate(), for the ping round.
  [[nodiscard]] bool evaluate_ping(Evaluation& evaluation) const;
  /// Why this node takes no part in a check, such as " is stopping"; empty if it does.
  [[nodiscard]] std::string own_absence() const;
  /// Empty unless one of this node's links needs the target as its relay.
  [[nodiscard]] std::string relay_blocker(const Message& request) const;
  /// Returns nullopt if the group keeps a quorum without the target.
  [[nodiscard]] std::optional<Shortfall> shortfall_of(GroupId group, LogIndex index, const Message& request) const;
  /// Why the voter does not count, such as " lacks data"; empty if it counts.
  [[nodiscard]] std::string_view defect_of(NodeId voter, GroupId group, bool has_log, const Message& request) const;
  void send(NodeId to, const Message& message);
  void on_tick(std::uint64_t);
  void schedule_tick(Duration pause);

  NodeAccess& node_;
  const GroupId carrier_;
  std::deque<std::pair<NodeId, Done>> waiting_;
  std::optional<Check> check_;
  std::map<NodeId, Evaluation> evaluations_;  ///< keyed by the requesting node
  std::uint64_t rounds_ = 0;
  env::Timer timer_;
};

}  // namespace quorate::node
