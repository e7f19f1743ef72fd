#pragma once
// A few replicas of one protocol, with in-memory lists as disks and network, for scenarios and tests. Effects go
// through consensus::Executor. Nothing happens unless the scenario says so, and every event is recorded as text.
//
// These invariants are checked at every step:
// - State machine safety: an index is only ever committed with one entry.
// - A term has one leader, and the commit index of a live node never decreases.
// - A read includes everything that was committed anywhere when it began.
// - A vote or acknowledgement is sent only when it is durable (enforced by the executor).
// - Without a log: a cell is decided once, with one value on all nodes, which a client had proposed. A read sees
//   whatever was decided anywhere when it began.
//
// Owned by one scenario or test, on its thread.

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "consensus/contract/cells.h"
#include "consensus/contract/executor.h"
#include "consensus/contract/protocol.h"
#include "simulator/scenarios/disk.h"
#include "simulator/scenarios/node_event.h"

namespace quorate::scenarios {

struct Packet {
  NodeId from;
  NodeId to;
  Buffer message;
  std::vector<consensus::Entry> entries;
  std::uint64_t id = 0;  ///< the message's serial number in the cluster; a duplicate has the same id
  bool is_urgent = false;
};

/// A leader wants to send a snapshot to a follower.
struct SnapshotTask {
  NodeId from;
  NodeId to;
};

class Cluster;

/// Checks the invariants that are specific to one protocol.
class InvariantChecker {
 public:
  virtual ~InvariantChecker() = default;
  /// Called before an effect of `node` is handled. Returns the violation, or an empty string.
  [[nodiscard]] virtual std::string check(const Cluster& cluster, NodeId node, const consensus::Effect& effect) = 0;
  /// Like check(), for a cell that `node` reports as decided.
  [[nodiscard]] virtual std::string check_chosen(const Cluster& /*cluster*/, NodeId /*node*/,
                                                 const consensus::Chosen& /*chosen*/) {
    return {};
  }
};

class Cluster {
 public:
  explicit Cluster(const consensus::Protocol& protocol, bool records_text = true)
      : protocol_(protocol), records_text_(records_text) {}

  struct Options {
    consensus::CoreConfig core;  ///< add_node() fills in the node id and the incarnation
    bool manual_disk = false;    ///< writes become durable only by persist()
  };
  /// Adds a node that starts from `disk`. The initial membership in `options` is used if the disk has none.
  void add_node(NodeId node, Options options, Disk disk = {});
  void start(NodeId node, bool uncertain_tail = false);

  // ---- actions
  void step(NodeId node, const consensus::Input& input);
  void fire(NodeId node, consensus::TimerKind kind);
  /// Proposes the payloads at `node`. `origin` is the node whose client waits for the outcome if the proposal was
  /// forwarded, and none otherwise. In protocols without a log, a payload has the form "cell=value".
  void propose(NodeId node, const std::vector<std::string>& payloads, NodeId origin = {});
  /// Starts a read at `node`. `name` labels the read in the output; in protocols without a log it is the cell to read.
  void read(NodeId node, const std::string& name);
  void reconfigure(NodeId node, const consensus::Membership& target);
  /// Makes the next `count` writes durable (all, if 0).
  void persist(NodeId node, std::size_t count = 0);
  void set_manual_disk(NodeId node, bool manual);
  /// Ends the incarnation of a node. The first `kept` of its unconfirmed writes survive.
  void crash(NodeId node, std::size_t kept = 0);
  /// Damages the disk of a dead node: it loses the entries after `keep` and, if `forgets`, its term and vote. Messages
  /// from its earlier incarnation that were not received are lost, because connections end with the incarnation.
  void damage(NodeId node, LogIndex keep, bool forgets);
  /// Removes the replica of a live node and adds it again, in the same incarnation. It keeps its term and vote. Its
  /// messages stay in the network. If `owns_membership` is false, it also forgets the initial membership, and needs a
  /// snapshot to learn it.
  void make_uninitialized(NodeId node, bool owns_membership);
  /// Tells every live node that its links to all other live nodes are up (PeerUp).
  void link_all();
  /// Like damage(), for protocols without a log. The disk loses `cell`, or all cells and promises if `cell` is empty.
  void damage_cells(NodeId node, const std::string& cell);
  /// Delivers the packet at `index` of the network.
  void deliver(std::size_t index);
  /// Delivers urgent packets until there are none.
  void deliver_urgent();
  /// The id of a snapshot of `source` at `index`. If its log has no entry there, the id of its last discarded entry.
  [[nodiscard]] EntryId snapshot_id(NodeId source, LogIndex index) const;
  /// Offers the snapshot to `to`. Returns true if `to` then requests it.
  bool offer_snapshot(NodeId from, NodeId to, EntryId id);
  void receive_snapshot(NodeId from, NodeId to, EntryId id);
  /// Delivers the requested snapshot `snapshots[index]`. If `arrives` is false, the snapshot is lost instead. The
  /// leader is notified in both cases.
  void send_snapshot(std::size_t index, bool arrives);
  /// Delivers and persists until nothing is left to do. Packets on cut links are lost.
  void settle();
  /// Does one step of settle(): one delivery, snapshot or disk sync. Returns false if nothing is left to do.
  bool settle_one();

  // ---- queries
  // The data loss that is reported to the node at its next start. It is cleared once the repair is durable.
  [[nodiscard]] const consensus::Loss& loss_of(NodeId node) const { return nodes_.at(node).loss; }
  [[nodiscard]] bool is_alive(NodeId node) const { return nodes_.at(node).core != nullptr; }
  [[nodiscard]] const consensus::Core& core(NodeId node) const { return *nodes_.at(node).core; }
  [[nodiscard]] const consensus::CoreConfig& config_of(NodeId node) const { return nodes_.at(node).options.core; }
  [[nodiscard]] const Disk& written(NodeId node) const { return nodes_.at(node).written; }
  [[nodiscard]] const Disk& durable(NodeId node) const { return nodes_.at(node).durable; }
  [[nodiscard]] std::size_t unconfirmed(NodeId node) const { return nodes_.at(node).unconfirmed.size(); }
  [[nodiscard]] bool is_armed(NodeId node, consensus::TimerKind kind) const {
    return nodes_.at(node).timers.contains(kind);
  }
  [[nodiscard]] std::vector<NodeId> node_ids() const;
  [[nodiscard]] Incarnation incarnation_of(NodeId node) const { return nodes_.at(node).options.core.incarnation; }
  std::deque<Packet> network;
  std::set<std::pair<NodeId, NodeId>> cut_links;  ///< directed links (from, to) that lose all messages
  bool shows_timers = false;
  InvariantChecker* checker = nullptr;  ///< if set, it checks every effect
  std::deque<SnapshotTask> snapshots;   ///< snapshots that leaders have asked to send
  bool carries_snapshots = false;       ///< true if settle() also sends snapshots

  /// The events since the last call.
  [[nodiscard]] std::vector<NodeEvent> take_node_events() { return std::exchange(node_events_, {}); }
  /// The invariant violations so far.
  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }
  /// Clears the violations so far. For scenarios that show a violation on purpose.
  void clear_violations() { violations_.clear(); }
  /// Names of all trace points that were reached so far.
  [[nodiscard]] const std::set<std::string_view>& trace_points() const { return trace_points_; }
  /// The entry that was committed at each index.
  [[nodiscard]] const std::map<LogIndex, consensus::Entry>& committed() const { return committed_; }

  /// The decided value of each cell.
  [[nodiscard]] const std::map<std::string, std::string>& decided() const { return decided_; }
  /// The cells (write-once values) that the running node `node` knows to be decided, by name.
  [[nodiscard]] const std::map<std::string, std::string>& known(NodeId node) const { return nodes_.at(node).known; }

  [[nodiscard]] const consensus::Protocol& protocol() const { return protocol_; }
  [[nodiscard]] std::string describe_message(const Packet& packet) const;
  [[nodiscard]] std::string format_status(NodeId node) const;
  /// Describes the durable content of the node's disk, which is what would survive a crash.
  [[nodiscard]] std::string format_disk(NodeId node) const;

 private:
  struct Node {
    Options options;
    std::unique_ptr<consensus::Core> core;
    consensus::Executor executor;
    Disk durable;
    Disk written;  ///< the durable content and all later writes
    std::deque<consensus::Persist> unconfirmed;
    std::set<consensus::TimerKind> timers;
    LogIndex commit;
    LogIndex applied;
    std::map<std::string, std::string> known;  ///< the cells that this incarnation knows to be decided
    consensus::Loss loss;
    std::optional<WriteSeq> repaired;  ///< the data loss counts as repaired once this write is durable
  };

  [[nodiscard]] RequestId new_request(const std::string& name);
  void propose_cells(NodeId id, const std::vector<std::string>& payloads);
  void run_effects(NodeId id, Node& node);
  static void settle_loss(Node& node, WriteSeq durable);
  void handle_effect(NodeId id, Node& node, const consensus::Effect& effect);
  void handle_send(NodeId id, Node& node, const consensus::Send& send);
  void handle_commit(NodeId id, Node& node, LogIndex up_to);
  void take_outcomes(NodeId id, Node& node);
  void note_chosen(NodeId id, Node& node, const consensus::Chosen& chosen);
  void note_read_of_cell(NodeId id, const Node& node, RequestId request_id);
  void handle_read(NodeId id, const consensus::ServeRead& read);
  void handle_reset(NodeId id, Node& node, const consensus::ResetTo& reset);
  void confirm(NodeId id, Node& node, std::size_t count);
  void say(NodeId node, std::string text, NodeEvent::Kind kind = NodeEvent::Kind::said, NodeId other = {},
           consensus::Role role = consensus::Role::follower);
  void violation(std::string what);
  [[nodiscard]] std::string request_id_name(RequestId request_id) const;

  const consensus::Protocol& protocol_;
  bool records_text_;
  std::map<NodeId, Node> nodes_;
  std::map<LogIndex, consensus::Entry> committed_;
  std::map<Term, NodeId> leaders_;
  std::set<std::pair<NodeId, LogIndex>> requested_;  ///< nodes that emitted InstallSnapshot, with the snapshot's index
  std::map<RequestId, std::string> request_ids_;
  std::map<std::string, std::string> decided_;
  std::set<std::pair<std::string, std::string>> proposed_;  ///< every (cell, value) pair that a client proposed
  /// Reads that began after their cell was decided, and so must return a value.
  std::set<RequestId> decided_at_read_;
  std::map<RequestId, LogIndex> committed_at_read_;  ///< for each read, the index that it must include
  std::uint64_t last_request_id_ = 0;
  std::uint64_t last_packet_id_ = 0;
  std::vector<NodeEvent> node_events_;
  std::vector<std::string> violations_;
  std::set<std::string_view> trace_points_;
};

}  // namespace quorate::scenarios
