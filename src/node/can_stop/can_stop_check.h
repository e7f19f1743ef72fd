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

#include "base/ids.h"
#include "base/time.h"
#include "env/timer.h"
#include "node/context/service.h"
#include "node/interface/node_access.h"
#include "service/calls/member_calls.h"

namespace quorate::node {

/// One round of a check.
struct StopCheckCall {
  static constexpr std::uint32_t kId = 1;
  static constexpr Version kFirstVersion = 6;

  struct Defects {
    std::set<std::pair<NodeId, NodeId>> unlinked{};  ///< the first has no link to the second
    std::set<std::pair<NodeId, GroupId>> stopped{};  ///< state machines that do not respond
  };
  struct Request {
    NodeId member{};
    std::set<NodeId> alive{};  ///< the members that responded to the ping; empty in the ping itself
    Defects defects{};         ///< of all these members

    [[nodiscard]] bool is_ping() const { return alive.empty(); }
  };
  struct Response {
    std::string blocker{};
    std::set<GroupId> led{};
    std::set<GroupId> held{};  ///< groups in which the member may be a voter
    Defects defects{};         ///< the sender's; only in response to the ping
  };

  static constexpr auto kDefectFields = [](auto& field, auto& defects) {
    const auto pair_fields = [](auto& inner, auto& pair) { inner.in_order(pair.first, pair.second); };
    field(9, defects.unlinked, pair_fields);
    field(10, defects.stopped, pair_fields);
  };
  static constexpr auto kRequestFields = [](auto& field, auto& request) {
    field(4, request.member);
    field(6, request.alive);
    kDefectFields(field, request.defects);
  };
  static constexpr auto kResponseFields = [](auto& field, auto& response) {
    field.if_set(5, response.blocker);
    field(7, response.led);
    field(8, response.held);
    kDefectFields(field, response.defects);
  };
};

class CanStopCheck {
 public:
  /// Receives the result of a check. `blocker` says why the member must not stop; it is empty if the member may stop.
  using Done = std::function<void(const std::string& blocker)>;

  /// The channel of `calls` must reach all members. Serves their requests from now on.
  CanStopCheck(NodeAccess& node, service::MemberCalls& calls);

  /// Checks whether `member` can safely stop, and calls `done` once, unless this node is destroyed first. A check takes
  /// three election timeouts at most, and checks of different members run one at a time. Two members may each pass
  /// although they cannot both stop, so stop one at a time.
  void start_check(NodeId member, Done done);

 private:
  using Request = StopCheckCall::Request;
  using Response = StopCheckCall::Response;

  /// The state of a check in progress that this node has started.
  struct Check {
    Request request{};    ///< the ping round fills it in for the second round
    Response findings{};  ///< of the second round
    bool is_ping_round = true;
    std::size_t open_calls = 0;
    std::set<NodeId> silent{};  ///< the members that have not responded in this round
    std::vector<Done> done{};
  };
  /// This node's evaluation of whether its groups can tolerate the stop, made for the node that runs the stop check.
  struct Evaluation {
    service::Caller<StopCheckCall> caller{};
    Request request{};
    Response response{};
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
  void begin_round(const std::set<NodeId>& members, Duration time);
  void end_round();
  [[nodiscard]] std::string conclude(const Check& check) const;
  void on_request(const service::Caller<StopCheckCall>& caller, Request request);
  void on_response(NodeId from, std::optional<Response> response);
  /// Evaluates the next slice of groups. Returns true when the evaluation is complete.
  [[nodiscard]] bool evaluate(Evaluation& evaluation) const;
  /// Like evaluate(), for the ping round.
  [[nodiscard]] bool evaluate_ping(Evaluation& evaluation) const;
  /// Why this node takes no part in a check, such as " is stopping"; empty if it does.
  [[nodiscard]] std::string own_absence() const;
  /// Empty unless one of this node's links needs the target as its relay.
  [[nodiscard]] std::string relay_blocker(const Request& request) const;
  /// Returns nullopt if the group keeps a quorum without the target.
  [[nodiscard]] std::optional<Shortfall> shortfall_of(GroupId group, LogIndex index, const Request& request) const;
  /// Why the voter does not count, such as " lacks data"; empty if it counts.
  [[nodiscard]] std::string_view defect_of(NodeId voter, GroupId group, bool has_log, const Request& request) const;
  void on_tick(std::uint64_t);
  void schedule_tick(Duration pause);

  NodeAccess& node_;
  service::MemberCalls& calls_;
  service::CallScope scope_;
  std::deque<std::pair<NodeId, Done>> waiting_;
  std::optional<Check> check_;
  std::map<NodeId, Evaluation> evaluations_;  ///< keyed by the requesting node
  env::Timer timer_;
};

}  // namespace quorate::node
