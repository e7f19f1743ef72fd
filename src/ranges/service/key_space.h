#pragma once
// One node's part of a key space that is split into ranges: its replicas, its replica of the range table, and the
// requests of its clients.
//
// Invariants:
//   1. Every accepted request completes exactly once, by its deadline at the latest, and never inside the call.
//   2. A write returns `done` only after this node has applied it. It is never proposed twice.
//   3. A range without requests costs no CPU.
// Pure: the server and the simulator run the same object. Owned by a node::Service, which forwards its calls.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "node/node.h"
#include "ranges/range_table/range_table.h"
#include "ranges/service/local/key_space_counts.h"
#include "ranges/service/policy/newest_copy.h"
#include "ranges/service/policy/options.h"
#include "ranges/store/range_state_machine.h"

namespace quorate::ranges {

class KeySpaceExtension;
struct ExtensionContext;

using ReplyCallback = Callback<const Reply&>;

/// Succeeds when each key is the start key of a range in this node's range table.
struct SplitCommand {
  std::vector<std::string> keys{};
  bool is_manual = true;  ///< a manual split is never undone by an automatic merge
};
/// Executes one placement Step on an operator's request. Succeeds when the range table shows that the step is done.
struct StepCommand {
  Step step{};
};
/// Succeeds when the range table has the node's new state. Its replicas move afterwards.
struct DrainCommand {
  NodeId node{};
  bool is_draining = false;
};
/// Replaces a range that cannot elect a leader any more: too many voters are among `lost`, were removed from the
/// cluster, or lack its data. If `range` does have a leader, the command instead replaces the child that split off from
/// it but never reached the range table, if there is one. The new ranges get the newest copy of each key on any node.
/// The command waits until no range on the left can absorb `range` any more.
struct RecoverCommand {
  RangeId range{};
  std::vector<NodeId> lost{};  ///< nodes that the operator promises never to restart; none may be up
};
struct RecoveryPlan {
  RangeId range{};             ///< the range to recover; none if its split was never recorded in the range table
  std::vector<Copy> copies{};  ///< the copies to recover from, in key order; empty if nothing needs recovery
};
/// Ends the finding that a rollback of disks may have torn transactions.
struct AcknowledgeRollbackCommand {};
using AdminCommand = std::variant<SplitCommand, StepCommand, DrainCommand, RecoverCommand, AcknowledgeRollbackCommand>;

class KeySpace {
 public:
  /// `node` and `owner` must outlive the key space.
  KeySpace(node::Node& node, const node::Service& owner, KeySpaceOptions options);
  ~KeySpace();
  KeySpace(const KeySpace&) = delete;
  KeySpace& operator=(const KeySpace&) = delete;

  /// Attaches a layer such as transactions (key_space_extension.h). Call it at most once, before open().
  [[nodiscard]] ExtensionContext extend(KeySpaceExtension& extension);

  // ---- as in node::Service
  [[nodiscard]] Status open();
  /// `ready` is called when this node is registered in the range table, and the first range exists. It is also called
  /// if the first range cannot be bootstrapped for some time, because other members do not serve ranges.
  void start(const std::function<void()>& ready);
  [[nodiscard]] health::ServiceReport health() const;
  [[nodiscard]] bool has_all_groups() const;
  [[nodiscard]] bool is_set_aside(GroupId group) const;
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const;
  /// Transfers this node's leaderships to other nodes. has_pending_requests() is true until that is done.
  void begin_graceful_stop();
  [[nodiscard]] bool has_pending_requests() const;
  void shut_down();
  void close();

  // ---- requests. They time out at `deadline`, or after the node's request timeout.
  /// Submits a request to a range that this node leads; fails with ReplyCode::not_leader if another node leads it. The
  /// request is held while the range has no leader. Reads are linearizable. A write with a `term` is proposed only in
  /// that term, and fails with ReplyCode::not_leader in any other.
  /// Once proposed, such a write stays pending past its deadline, until it is applied or that term ends on this node.
  /// Request::read lets a follower serve a read. With a `term`, it does so only if its ReadIndex round ends in that
  /// term.
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Term term = {});
  /// Reads the next slice of a read that has ReadOptions::is_sliced; see RangeReader::read_slice().
  Ticket read_slice(std::uint64_t view, Instant deadline, ReplyCallback to);
  /// Releases a cursor of a sliced read before its end.
  void end_view(std::uint64_t view);
  /// Like submit(), but works on any node by routing to the leader. Only for idempotent requests.
  Ticket route(Request request, Instant deadline, ReplyCallback to);
  /// Runs an admin command from any node. The command times out only at `deadline`. After ErrorCode::busy the command
  /// may still take effect.
  Ticket run_admin_command(AdminCommand command, Instant deadline, Callback<const Status&> to);
  /// A dry run: returns the plan that the command would execute now.
  Ticket plan_recovery(RecoverCommand command, Instant deadline, Callback<const Result<RecoveryPlan>&> to);
  /// Call it when the client of `ticket` has disconnected. The request's callback will not be called.
  void abandon(Ticket ticket);

  // ---- replicas that this node has set aside (node/replicas/README.md). ErrorCode::not_found: it has no such replica.
  /// Their states, in ascending order of the range ids.
  [[nodiscard]] std::vector<RangeState> set_aside() const;
  /// See SetAsideReader::read_page().
  [[nodiscard]] Result<Reply> read_set_aside(RangeId range, ByteView from);
  /// See LocalRanges::delete_set_aside().
  [[nodiscard]] Status delete_set_aside(RangeId range);

  // ---- this node's view. Pointers are valid until control returns to the loop.
  [[nodiscard]] const KeySpaceOptions& options() const;
  /// Counts changes to the range table, to a range's leader, size or load, to a node's health, and to placement steps.
  [[nodiscard]] std::uint64_t changes() const;
  [[nodiscard]] const RangeTable& range_table() const;
  /// Combines a range table entry with its leader's last heartbeat. Uses the local replica's descriptor if it is newer.
  [[nodiscard]] RangeView view_of(const RangeEntry& entry) const;
  /// The latest known range that contains `key`. Unset briefly after a split, or before the first range exists.
  [[nodiscard]] std::optional<RangeView> locate(ByteView key) const;
  /// The members of the cluster that are in the range table, ascending.
  [[nodiscard]] std::vector<NodeView> nodes() const;
  /// All ranges of the range table, by key.
  [[nodiscard]] std::vector<RangeView> ranges() const;
  /// The placement steps in progress, as last reported by the range table's leader.
  [[nodiscard]] std::span<const Step> steps() const;
  [[nodiscard]] KeySpaceCounts counts() const;
  /// The state machine of this node's replica; null if there is none.
  [[nodiscard]] const RangeStateMachine* state_machine_of(RangeId range) const;
  /// The ranges of which this node has a replica, ascending.
  [[nodiscard]] std::vector<RangeId> local_ranges() const;
  /// One copy for each of these replicas that has data, with the keys that it has now. It needs no leader.
  [[nodiscard]] std::vector<Copy> local_copies() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::ranges
