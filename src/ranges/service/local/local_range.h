#pragma once
// This node's replica of one range: its state machine, and what the key space knows about it. There may be 100,000 of
// them, so it has no timer and no queue.
//
// Owned by the replica's state in RangeReplicas, on the loop. It outlives its group::Replica.

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "group/host/host.h"
#include "node/replicas/replica_set.h"
#include "ranges/service/local/key_space_context.h"
#include "ranges/store/range_state_machine.h"

namespace quorate::ranges {

class LocalRange;

/// Receives the events of all range replicas on a node. The methods are called synchronously, while a replica or a
/// state machine is on the call stack.
class RangeEvents {
 public:
  virtual ~RangeEvents() = default;
  virtual void on_command_applied(LocalRange& range, const group::RequestOrigin& origin, Reply reply) = 0;
  virtual void on_dropped(Ticket ticket, consensus::Dropped::Outcome outcome) = 0;
  virtual void on_read_ready(LocalRange& range, Ticket ticket) = 0;
  virtual void on_leader_changed(LocalRange& range) = 0;
  /// Called when the range's descriptor or merge state has changed, or a snapshot has replaced its state.
  virtual void on_changed(LocalRange& range) = 0;
  [[nodiscard]] virtual bool on_split_child(LocalRange& parent, const Descriptor& child, LogIndex index) = 0;
  [[nodiscard]] virtual bool may_split(LocalRange& parent, const Split& split, Callback<> ready) = 0;
  [[nodiscard]] virtual bool may_install_snapshot(LocalRange& range, const Descriptor& later) = 0;
  [[nodiscard]] virtual bool may_campaign(const LocalRange& range) const = 0;
  /// Called when the replica is being removed from this node.
  virtual void on_leaving(LocalRange& range) = 0;
  /// True if a connected node, which has caught up with the range table, reports that it leads the range.
  [[nodiscard]] virtual bool has_leader(RangeId range) const = 0;
  /// True if a leader of the range has reported a committed entry after the range's creation. A majority of the voters
  /// then have the keys that the range was created with.
  [[nodiscard]] virtual bool has_committed(RangeId range) const = 0;
  /// Asks the leader of `range` for its committed entries. The response goes to RangeProofs::on_testimony().
  virtual void ask_for_proof(RangeId range, RangeId asker) = 0;
};

/// The last findings on why a replica's data is kept, although it is due for removal or for a snapshot.
struct Retention {
  bool for_recovery = false;  ///< the range that owns its keys has no leader, so unsafe recovery may need them
  /// The replica has missed a split, and the children do not have enough copies of their keys.
  bool for_children = false;
  bool for_proof = false;  ///< no current range is known to have all that it has committed
};

/// Entries of a range that a current range must have, before a replica may be erased.
struct Claim {
  RangeId range;
  group::LogHistory history;
};

/// A split at which a replica has stopped applying.
struct DelayedSplit {
  enum class Awaits : std::uint8_t {
    erasure,      ///< of this node's uninitialized replicas of the children
    replacement,  ///< unsafe recovery has yet to copy keys that the split would erase
  };
  Awaits awaits;
  Callback<> resume;
};

class LocalRange final : public group::GroupEvents, private RangeObserver {
 public:
  LocalRange(RangeId the_id, env::RecordStore& records, RangeEvents& events)
      : id(the_id), state_machine(the_id, records, *this), events_(events) {}

  [[nodiscard]] const RangeState& state() const { return state_machine.state(); }
  [[nodiscard]] const Descriptor& descriptor() const { return state_machine.state().descriptor; }
  [[nodiscard]] bool may_campaign() const override { return replica == nullptr || events_.may_campaign(*this); }
  [[nodiscard]] bool waits_for_replacement() const {
    return delayed_split && delayed_split->awaits == DelayedSplit::Awaits::replacement;
  }

  const RangeId id;
  RangeStateMachine state_machine;
  group::Replica* replica = nullptr;  ///< null once the replica is being removed
  Term term;
  NodeId leader;  ///< none: unknown
  bool has_leader_role = false;
  bool is_outdated = false;    ///< see LocalRanges::is_outdated()
  bool is_leader = false;      ///< the replica has the leader's role, and is not outdated
  bool may_be_parent = false;  ///< true if this replica has applied a split, or may have before a restart
  /// The last log index when the repair of a damaged log finished; unset during the repair. Splits up to this index may
  /// already have been applied once, before the damage.
  std::optional<LogIndex> repaired_at = LogIndex();
  Retention kept;
  /// The parent's entries up to the split, if that has created this replica in this incarnation.
  std::shared_ptr<const Claim> parent_claim;
  std::optional<DelayedSplit> delayed_split;
  bool is_counted_without_leader = false;  ///< this range is included in KeySpaceCounts::without_leader
  std::vector<Ticket> held;                ///< requests that wait for a leader; some may have completed

 private:
  // group::GroupEvents
  void on_role_changed(const consensus::RoleChanged& change) override {
    term = change.term;
    leader = change.leader;
    has_leader_role = change.to == consensus::Role::leader;
    if (replica != nullptr) {
      events_.on_leader_changed(*this);
    }
  }
  void on_dropped(RequestId request, consensus::Dropped::Outcome outcome) override {
    events_.on_dropped(request.value(), outcome);
  }
  void on_read_ready(RequestId request) override { events_.on_read_ready(*this, request.value()); }
  void on_service_message(NodeId /*from*/, Buffer /*message*/) override {}
  void on_peer_down(NodeId /*node*/) override {}
  void on_loss_repaired() override { note_repair(); }

  // RangeObserver
  void on_command_applied(const group::RequestOrigin& origin, Reply reply) override {
    note_repair();
    events_.on_command_applied(*this, origin, std::move(reply));
  }
  void on_changed() override {
    note_repair();
    events_.on_changed(*this);
  }
  [[nodiscard]] bool on_split_child(const Descriptor& child, LogIndex index) override {
    return events_.on_split_child(*this, child, index);
  }
  [[nodiscard]] bool may_split(const Split& split, Callback<> ready) override {
    return events_.may_split(*this, split, ready);
  }
  [[nodiscard]] bool may_install_snapshot(const Descriptor& later) override {
    return events_.may_install_snapshot(*this, later);
  }

  /// Called as early as possible, because on_loss_repaired() waits for a flush.
  void note_repair() {
    if (!repaired_at && replica != nullptr && replica->status().loss.kind == consensus::Loss::Kind::none) {
      repaired_at = replica->status().last;
    }
  }

  RangeEvents& events_;
};

/// How a replica starts.
struct RangeStart {
  bool is_new = false;  ///< the replica cannot have lost data to earlier log damage; see group::GroupConfig
  bool campaigns = false;
  std::shared_ptr<const Claim> parent_claim{};
};

using RangeReplicas = node::ReplicaSet<LocalRange, RangeStart>;

}  // namespace quorate::ranges
