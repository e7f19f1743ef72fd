#pragma once
// Adds, moves, promotes, demotes and removes members by name. A script may call it right after a start, repeatedly, and
// on several members.
//
// Each attempt does a ReadIndex, checks the committed membership, and if necessary sends a request to the leader. A
// temporary refusal is retried until the call's deadline.
// Invariants:
//   1. A removal concerns the member that had the name at the first check, never a later member with that name.
//   2. A removal succeeds only when every group has a majority without that member. So it may then be shut down.
//   3. A call waits for earlier calls on this member that concern the same name. An addition also waits for all earlier
//      removals, and a removal for all earlier additions.
// Owned by the member, on the loop. Destroy it before the node.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "library/service/group_service.h"
#include "node/node.h"
#include "quorate/options.h"
#include "service/pending_calls.h"

namespace quorate::library {

class MemberChanges {
 public:
  static constexpr std::size_t kMaxAtOnce = 256;

  /// `demote`: see GroupMover::demote().
  MemberChanges(node::Node& node, Duration timeout, std::function<bool(NodeId)> demote);

  /// Adds a member. If `id` is none, the cluster chooses the new member's id.
  void add(v1::Member member, Done<void> done, NodeId id = {});
  void add_learner(v1::Member member, Done<void> done, NodeId id = {});
  void promote(std::string name, Done<void> done);
  void demote(std::string name, Done<void> done);
  /// Gives the member of this name a new address.
  void update(v1::Member member, Done<void> done);
  void remove(std::string name, Done<void> done);
  /// See v1::Node::can_stop().
  void check_stop(const std::string& name, Done<void> done);
  /// Ends all changes and checks. If `is_removed`, a pending request to remove this member itself succeeds.
  void shut_down(bool is_removed);

 private:
  using Kind = service::MemberChange::Kind;
  struct State {
    Kind kind = Kind::add;
    v1::Member member;  ///< the address is empty unless the change sets one
    NodeId joining{};
    NodeId leaving{};
    bool is_paused = false;  ///< the change waits to be retried by the next periodic sweep
    bool is_with_leader = false;
    bool changes_role = false;       ///< of an existing member; the result is checked again after the leader's response
    bool may_have_happened = false;  ///< an earlier attempt got no response, or has done a part of the change
  };
  using Table = service::PendingCalls<State, v1::Result<void>, Done<void>>;
  using Change = Table::Call;

  void begin(State state, Done<void> done);
  void attempt(Change& change);
  void on_confirmed(std::uint64_t ticket, const service::Response& response);
  void try_to_add(Change& change);
  void try_to_update(Change& change);
  void try_to_change_role(Change& change);
  /// Gives an existing member the role that `change` asks for.
  void ensure_role(Change& change, NodeId member);
  void try_to_remove(Change& change);
  void send_to_leader(Change& change, service::MemberChange wanted);
  void on_response(std::uint64_t ticket, const service::Response& response);
  void try_again(Change& change, const std::string& reason);
  void on_sweep(std::uint64_t, Change& change, service::CallStatus status);
  /// The members in this node's applied state.
  [[nodiscard]] std::map<NodeId, v1::Member> committed_members() const;
  [[nodiscard]] bool do_groups_need_former_members() const;

  node::Node& node_;
  const std::function<bool(NodeId)> demote_;
  Table changes_;
  std::map<std::uint64_t, Done<void>> stop_checks_;
  std::uint64_t last_id_ = 0;
  bool is_removed_ = false;  ///< this member was removed from the cluster; set by shut_down()
};

}  // namespace quorate::library
