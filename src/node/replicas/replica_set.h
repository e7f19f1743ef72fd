#pragma once
// One product's replicas on a node. Each has one state, which owns its data. README.md has the diagram.
//
// `Replica` is the product's object for a replica that has started. `Creation` is what it needs to start a new one.
//
// Invariants:
//   1. Each change of a state is a legal transition (life_cycle.h).
//   2. A replica is erased only here, as reconcile() says, and never while its copy is needed.
//   3. A replica is erased only on proof (erasure_proof.h). An operator's deletion counts as one.
// Owned by the product's service, on the loop.

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "base/match.h"
#include "node/health/finding.h"
#include "node/node.h"
#include "node/replicas/life_cycle.h"
#include "node/replicas/set_aside_list.h"

namespace quorate::node {

/// The finding for ReplicaSet::unanswered_groups(). `groups` names them, and `service` their product.
[[nodiscard]] inline health::Finding unanswered_finding(const std::string& node, const std::string& groups,
                                                        const std::string& service) {
  return {.urgency = health::Urgency::later,
          .kind = "replica_awaits_proof",
          .headline = "node " + node + " cannot erase its former replica of " + groups + ": no leader responds",
          .impact = "the replica keeps its disk space until a leader shows that it has the replica's writes",
          .advice = "start the group's voters, and check their links to " + node,
          .resolved_message = "no former replica of " + service + " on " + node + " waits for a leader any more"};
}

template <class Replica, class Creation = std::monostate>
class ReplicaSet {
 public:
  explicit ReplicaSet(Node& node) : node_(node) {}

  /// Notes the logs and tombstones that the node has found of the product's groups. Call it in Service::open().
  [[nodiscard]] Status open(const std::function<bool(GroupId)>& is_own) {
    for (const GroupId group : node_.host().absent_groups()) {
      states_[group] = Logged();
    }
    for (const GroupId group : node_.host().retired_groups()) {
      states_[group] = Tombstone();
    }
    std::erase_if(states_, [&is_own](const auto& one) { return !is_own(one.first); });
    QUORATE_TRY(set_aside_.open(is_own));
    for (const GroupId group : std::set(set_aside_.groups())) {
      if (stage_of(group) != ReplicaStage::logged) {
        set_aside_.remove(group);  // a crash has interrupted its erasure, or an older version has erased it
      }
    }
    return {};
  }

  /// All groups that are not absent, in ascending order.
  [[nodiscard]] std::vector<GroupId> groups() const {
    std::vector<GroupId> all;
    for (const auto& [group, state] : states_) {
      all.push_back(group);
    }
    std::ranges::sort(all);
    return all;
  }
  [[nodiscard]] ReplicaStage stage_of(GroupId group) const {
    return std::visit([](const auto& state) { return state.kStage; }, state_of(group));
  }
  [[nodiscard]] bool is_being_erased(GroupId group) const {
    return stage_of(group) == ReplicaStage::retiring || stage_of(group) == ReplicaStage::removing;
  }
  /// The replica must be in the stage `creating`.
  [[nodiscard]] Creation creation_of(GroupId group) const { return std::get<Creating>(state_of(group)).data; }
  /// Null unless the replica is running.
  [[nodiscard]] Replica* running(GroupId group) const {
    const Running* const state = std::get_if<Running>(&state_of(group));
    return state == nullptr ? nullptr : state->data.get();
  }
  /// Like running(), but also finds a replica that has run and is being erased.
  [[nodiscard]] Replica* started(GroupId group) const {
    const Match replica_in{[](const std::unique_ptr<Replica>& replica) { return replica.get(); },
                           [](const auto&) -> Replica* { return nullptr; }};
    return std::visit([&](const auto& state) { return replica_in(state.data); }, state_of(group));
  }
  /// True if `holds` is true of any replica that started() finds. The order of the calls is unspecified.
  [[nodiscard]] bool any_started(const std::function<bool(const Replica&)>& holds) const {
    return std::ranges::any_of(states_, [&](const auto& one) {
      const Replica* const replica = started(one.first);
      return replica != nullptr && holds(*replica);
    });
  }

  /// Returns the next step that brings the replica in line with `facts`.
  [[nodiscard]] ReplicaAction decide(GroupId group, const ReplicaFacts& facts) const {
    return reconcile(stage_of(group), facts);
  }

  // ---- replicas without proof
  /// False if the node keeps no lineage, and so cannot tell histories apart.
  [[nodiscard]] bool needs_proofs() const { return node_.options().host.mesh.checks_history; }
  [[nodiscard]] const std::set<GroupId>& set_aside_groups() const { return set_aside_.groups(); }
  [[nodiscard]] bool is_set_aside(GroupId group) const { return set_aside_.groups().contains(group); }
  void set_aside(GroupId group) { set_aside_.add(group); }
  void take_back(GroupId group) { set_aside_.remove(group); }
  /// Call it with each result of decide() that is carried out.
  void on_action(GroupId group, ReplicaAction action) {
    if (action == ReplicaAction::ask_for_proof && !is_set_aside(group)) {
      asks_since_.try_emplace(group, node_.context().clock.now());
    } else {
      asks_since_.erase(group);
    }
  }
  /// The groups whose leader has not responded to requests for proof for a long time, in ascending order.
  [[nodiscard]] std::vector<GroupId> unanswered_groups() const {
    constexpr int kElectionTimeoutsToRespond = 30;
    const NodeContext& context = node_.context();
    std::vector<GroupId> all;
    for (const auto& [group, since] : asks_since_) {
      if (context.clock.now() - since > kElectionTimeoutsToRespond * context.election_timeout) {
        all.push_back(group);
      }
    }
    return all;
  }

  // ---- transitions
  void on_creating(GroupId group, Creation creation = {}) { advance(group, Creating{creation}); }
  void on_creation_failed(GroupId group) { advance(group, Absent()); }
  void on_started(GroupId group, std::unique_ptr<Replica> replica) { advance(group, Running{std::move(replica)}); }
  /// Stops the replica, and erases its log and records. After `erased`, the product deletes whatever else it has of the
  /// group, and calls on_erased().
  [[nodiscard]] Status erase(GroupId group, const ReplicaFacts& facts, Callback<> erased) {
    const std::optional<ReplicaStage> next = erasing_stage(stage_of(group), facts);
    QUORATE_ASSERT(!facts.is_needed, "a copy is erased only when enough others have its data", group);
    QUORATE_ASSERT(facts.proof == Proof::given, "a copy is erased only on proof", group);
    QUORATE_ASSERT(next.has_value(), "the replica is due", group);
    const bool leaves_tombstone = next == ReplicaStage::retiring;
    if (leaves_tombstone) {
      QUORATE_TRY(node_.retire_group(group, erased));
    } else {
      QUORATE_TRY(node_.remove_group(group, erased));
    }
    Running* const state = std::get_if<Running>(&states_[group]);
    std::unique_ptr<Replica> replica = state == nullptr ? nullptr : std::move(state->data);
    leaves_tombstone ? advance(group, Retiring{std::move(replica)}) : advance(group, Removing{std::move(replica)});
    return {};
  }
  /// Destroys the product's object.
  void on_erased(GroupId group) {
    set_aside_.remove(group);
    stage_of(group) == ReplicaStage::removing ? advance(group, Absent()) : advance(group, Tombstone());
  }

 private:
  template <ReplicaStage Stage, class Data = std::monostate>
  struct Tagged {
    static constexpr ReplicaStage kStage = Stage;
    Data data;
  };
  using Absent = Tagged<ReplicaStage::absent>;
  using Logged = Tagged<ReplicaStage::logged>;
  using Tombstone = Tagged<ReplicaStage::tombstone>;
  using Creating = Tagged<ReplicaStage::creating, Creation>;
  using Running = Tagged<ReplicaStage::running, std::unique_ptr<Replica>>;
  // The host uses the object until the erasure ends. It is null if the replica was not running.
  using Retiring = Tagged<ReplicaStage::retiring, std::unique_ptr<Replica>>;
  using Removing = Tagged<ReplicaStage::removing, std::unique_ptr<Replica>>;
  using State = std::variant<Absent, Logged, Tombstone, Creating, Running, Retiring, Removing>;

  [[nodiscard]] const State& state_of(GroupId group) const {
    const auto found = states_.find(group);
    return found == states_.end() ? absent_ : found->second;
  }
  template <class Next>
  void advance(GroupId group, Next next) {
    QUORATE_ASSERT(is_legal_transition(stage_of(group), Next::kStage), "the transition is legal", group,
                   static_cast<int>(stage_of(group)), static_cast<int>(Next::kStage));
    if (Next::kStage == ReplicaStage::absent) {
      states_.erase(group);
    } else {
      states_[group] = std::move(next);
    }
  }

  Node& node_;
  SetAsideList set_aside_{node_};
  std::map<GroupId, Instant> asks_since_;  ///< for proof, without a response
  const State absent_{};
  std::unordered_map<GroupId, State> states_;
};

}  // namespace quorate::node
