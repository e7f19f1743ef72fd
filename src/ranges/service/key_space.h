#pragma once
// One node's part of a key space in ranges: its replicas, its copy of the directory, and the requests of its clients.
//
// Invariants:
//   1. Every accepted request is answered exactly once, by its deadline at the latest, and never inside the call.
//   2. A write is answered with `done` only after this node has executed it. It is never proposed twice.
//   3. A range without requests costs no CPU.
// Pure: the server and the simulator run the same object. Owned by a node::Service, which passes its calls on.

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
#include "ranges/service/options.h"
#include "ranges/service/recovery/copy.h"
#include "ranges/store/range_state_machine.h"

namespace quorate::ranges {

class Extension;
struct ExtensionContext;

using ReplyCallback = Callback<const Reply&>;

/// Succeeds when each key begins a range in this node's directory.
struct SplitCommand {
  std::vector<std::string> keys{};
  bool is_manual = true;  ///< see Descriptor
};
/// Succeeds when the directory shows that the step is done.
struct StepCommand {
  Step step{};
};
/// Succeeds when the directory has the node's new state. Its replicas move afterwards.
struct DrainCommand {
  NodeId node{};
  bool is_draining = true;
};
/// Replaces a range that cannot elect a leader any more: too many voters are among `lost`, were removed from the
/// cluster, or lack its data. If it has a leader, the order concerns its child that was never reported, if any. The new
/// ranges have the newest copy of each key that any node has. It waits until the range on the left has a leader.
struct RecoverCommand {
  RangeId range{};
  std::vector<NodeId> lost{};  ///< the operator promises that they never start again; none may be up
};
struct RecoveryPlan {
  RangeId range{};             ///< none: a child that was never reported
  std::vector<Copy> copies{};  ///< they cover its keys, ascending; empty: there is nothing to recover
};
using AdminCommand = std::variant<SplitCommand, StepCommand, DrainCommand, RecoverCommand>;

/// Since this node's start, or at present.
struct KeySpaceCounts {
  std::uint64_t replicas = 0;
  std::uint64_t leaders = 0;
  std::uint64_t without_leader = 0;  ///< replicas here that know no leader
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t splits = 0;  ///< this and the next three: done while this node was the range's leader
  std::uint64_t merges = 0;
  std::uint64_t moves = 0;
  std::uint64_t transfers = 0;
  std::uint64_t elections = 0;  ///< won by replicas of this node
};

class KeySpace {
 public:
  /// `node` and `owner` outlive it.
  KeySpace(node::Node& node, const node::Service& owner, KeySpaceOptions options);
  ~KeySpace();
  KeySpace(const KeySpace&) = delete;
  KeySpace& operator=(const KeySpace&) = delete;

  /// Call it once at most, before open(). See extension.h.
  [[nodiscard]] ExtensionContext extend(Extension& extension);

  // ---- as in node::Service
  [[nodiscard]] Status open();
  /// `ready` is called when this node is in the directory, and the first range exists. It is also called if
  /// ranges cannot begin for some time, because other members do not serve them.
  void start(const std::function<void()>& ready);
  [[nodiscard]] health::ServiceReport health() const;
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const;
  /// Other nodes get the leadership of this one's ranges. Until then has_pending_requests() is true.
  void begin_graceful_stop();
  [[nodiscard]] bool has_pending_requests() const;
  void shut_down();
  void close();

  // ---- requests. They end at `deadline`, or after the node's request timeout.
  /// For a range that this node leads; otherwise ReplyCode::not_leader. It waits while the range has no leader. Reads are
  /// linearizable. A write with a `term` is proposed only in that term, and is ReplyCode::not_leader in any other. Once
  /// proposed, it outlasts its deadline until that term ends on this node.
  Ticket submit(Request request, Instant deadline, ReplyCallback to, Term term = {});
  /// Like submit(), on any node: it finds the leader. Only for requests that can be repeated without harm.
  Ticket route(Request request, Instant deadline, ReplyCallback to);
  /// On any node. It ends only at `deadline`. After ErrorCode::busy the order may still take effect.
  Ticket run_admin_command(AdminCommand command, Instant deadline, Callback<const Status&> to);
  /// Gives the plan that the order would carry out now. It changes nothing.
  Ticket plan_recovery(RecoverCommand command, Instant deadline, Callback<const Result<RecoveryPlan>&> to);
  /// The client went away: no answer will be given.
  void abandon(Ticket ticket);

  // ---- what this node knows. Pointers are valid until the loop goes on.
  [[nodiscard]] const KeySpaceOptions& options() const;
  /// Rises when the directory, a leader, a size, a load, the health of a node or a step changes.
  [[nodiscard]] std::uint64_t changes() const;
  [[nodiscard]] const RangeTable& range_table() const;
  /// The directory's entry, with the leader's last news. If this node's replica has a later descriptor, then that one.
  [[nodiscard]] RangeView view_of(const RangeEntry& entry) const;
  /// The latest known range with this key. Nothing for a moment after a split, or before the first range exists.
  [[nodiscard]] std::optional<RangeView> locate(ByteView key) const;
  /// The members of the cluster that are in the directory, ascending.
  [[nodiscard]] std::vector<NodeView> nodes() const;
  /// All ranges of the directory, by key.
  [[nodiscard]] std::vector<RangeView> ranges() const;
  /// The steps under way, as the directory's leader has last told.
  [[nodiscard]] std::span<const Step> steps() const;
  [[nodiscard]] KeySpaceCounts counts() const;
  /// The machine of this node's replica; null if there is none.
  [[nodiscard]] const RangeStateMachine* state_machine_of(RangeId range) const;
  /// The ranges of which this node has a replica, ascending.
  [[nodiscard]] std::vector<RangeId> local_ranges() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace quorate::ranges
