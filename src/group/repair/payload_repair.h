#pragma once
// Fetches the damaged payloads of this node's log from other nodes, before the affected replicas start. An entry with
// the same id has the same payload on every node. So each payload needs to be intact on one node only.
//
//  this node                                    another node
//  PayloadRequest{entries}         -------->   looks into its log, even if its own replica waits for repair
//  checks size and checksum         <--------   PayloadResponse{entry, payload}, one for each that it has
//  replaces the log up to there     <--------   a snapshot, if it has discarded the entry and no leader may be elected
//  gives up after `timeout`,       <--------   PayloadNotNeeded, if it lacks an entry and does not need it
//  if no payload arrives
//  PayloadProbe, on a timer        -------->
//  requests what it still lacks     <--------   PayloadsSent, after the last payload
//
// Invariants:
// 1. A payload is accepted only if it has the size and checksum that the log has recorded.
// 2. on_repaired() is called when all missing payloads of a group are durable, or a snapshot that replaces them is. The
//    log keeps its entries after the snapshot.
// 3. A request is retried until the payloads are repaired or not needed, however long that takes: the entry may be
//    committed unless another node reports that it does not need it.
// 4. At most kMaxEntriesPerRequest responses are pending, across all nodes.
// 5. No node is asked again for a payload that it may still be sending, unless it is too old for probes.
// Owned by a host, on its loop. docs/internals/design/recovery.md#damaged-logs shows why this is safe.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "env/timer.h"
#include "group/host_context.h"
#include "group/repair/payload_repair_message.h"
#include "wal/log.h"

namespace quorate::group {

/// The interface through which PayloadRepair calls back into its host.
class PayloadRepairOwner {
 public:
  virtual ~PayloadRepairOwner() = default;
  /// True if this node's replica needs neither the entry nor the node `requester`. One of these must hold:
  /// - The replica has applied that index.
  /// - It has an entry of a later term at that index or at the end of its log.
  /// - It knows a leader other than `requester`.
  /// Never true if `requester` is the only voter.
  [[nodiscard]] virtual bool can_proceed_without(GroupId group, const EntryId& entry, NodeId requester) const = 0;
  /// True if this node must send `requester` a snapshot instead of the entry's payload.
  [[nodiscard]] virtual bool must_replace_payload(GroupId group, const EntryId& entry, NodeId requester) const = 0;
  virtual void offer_snapshot(GroupId group, LogIndex min_index, NodeId to) = 0;
  [[nodiscard]] virtual bool receives_snapshot(GroupId group) const = 0;
  /// Called when all of the group's missing payloads are repaired. `entries` holds them in index order. If a `snapshot`
  /// replaced some of them, `entries` holds only those after the snapshot.
  virtual void on_repaired(GroupId group, std::span<const wal::LogEntry> entries,
                           const std::optional<consensus::SnapshotReceived>& snapshot) = 0;
  virtual void on_not_needed(GroupId group) = 0;
};

class PayloadRepair {
 public:
  struct Intervals {
    Duration retry_interval;
    Duration timeout;  ///< how long to wait for a payload from other nodes after one has sent PayloadNotNeeded
  };

  PayloadRepair(Intervals intervals, HostContext& node, PayloadRepairOwner& owner)
      : intervals_(intervals), node_(node), owner_(owner) {}

  /// Registers entries of the group whose payloads are damaged in the log, in ascending index order. For
  /// `ids_identify_prefix`, see consensus::CoreFactory. `members` are the nodes to ask; empty means all. Other nodes
  /// are still asked occasionally, because the log may not know all members.
  void lacks(GroupId group, std::vector<wal::LogEntry> entries, bool ids_identify_prefix, std::vector<NodeId> members);
  /// Abandons all requests. Used when there is no other node to ask.
  void forget() { gaps_.clear(); }
  void forget(GroupId group) { gaps_.erase(group); }
  [[nodiscard]] bool is_repairing(GroupId group) const { return gaps_.contains(group); }
  /// Starts sending requests to every node that is connected now or later. Call it again when further groups lack
  /// payloads.
  void start();
  void stop();

  void on_peer_up(NodeId node);
  void on_message(NodeId from, GroupId group, const PayloadRepairMessage& message);
  /// True if the snapshot up to `id` should be received in place of the group's missing payloads.
  [[nodiscard]] bool on_snapshot_offered(GroupId group, EntryId id);
  /// Call it when the snapshot's records are durable. Makes the log begin after the snapshot. Returns false if the
  /// snapshot is no longer needed.
  [[nodiscard]] bool replace_payloads(GroupId group, const consensus::SnapshotReceived& snapshot, Buffer base);

 private:
  /// The missing payloads of one group.
  struct Gap {
    std::vector<wal::LogEntry> entries;
    std::vector<bool> is_there;  ///< for each entry, whether its payload is back in the log
    std::size_t missing = 0;
    bool ids_identify_prefix = false;
    std::vector<NodeId> members;
    std::map<NodeId, std::uint64_t> requests;  ///< the number of requests that each node was sent
    std::uint64_t last_frame = 0;              ///< the last frame of the log that contains a repaired payload
    std::optional<Instant> not_needed_since;   ///< set when PayloadNotNeeded arrives; reset by a payload
    std::optional<consensus::SnapshotReceived> snapshot;  ///< set if a snapshot has replaced the first entries

    /// True if some payloads are still missing, and all of those are at or below `index`.
    [[nodiscard]] bool ends_by(LogIndex index) const;
  };
  /// One entry that another node has asked for.
  struct PendingRequest {
    NodeId to;
    GroupId group;
    EntryId entry;
    bool accepts_snapshot = false;
    bool is_last = false;  ///< true if this is the last entry that the request asked for
  };

  void resend_request(std::uint64_t);
  void ask(NodeId node, GroupId group, Gap& gap);
  void send_request(NodeId node, GroupId group, Gap& gap);
  void handle_probe(NodeId from, GroupId group, const PayloadProbe& probe);
  void handle_sent(NodeId from, GroupId group, const PayloadsSent& sent);
  void respond(NodeId from, GroupId group, const PayloadRequest& question);
  /// Responds to a request for an entry whose payload this node lacks too. Returns true if it has sent
  /// PayloadNotNeeded.
  bool respond_without_payload(const PendingRequest& pending);
  void handle_response(NodeId from, GroupId group, const PayloadResponse& response);
  void handle_not_needed(GroupId group);
  template <class Condition>
  [[nodiscard]] std::optional<GroupId> find_gap(Condition condition) const;
  void end_repaired();
  void finish_not_needed();
  void serve_pending_requests();
  void on_fetched(std::uint64_t, Status status);
  [[nodiscard]] bool send(NodeId to, GroupId group, const PayloadRepairMessage& message);
  void trace(std::string_view name, GroupId group, std::uint64_t number) {
    node_.traces.trace({name, group.value(), number});
  }

  const Intervals intervals_;
  HostContext& node_;
  PayloadRepairOwner& owner_;
  std::map<GroupId, Gap> gaps_;
  std::deque<PendingRequest> pending_requests_;
  bool is_fetching_ = false;  ///< a fetch for the first pending request is running
  bool is_stopped_ = false;
  env::Timer timer_{node_.loop, Callback<>::to<&PayloadRepair::resend_request>(this)};
  std::uint64_t rounds_ = 0;         ///< number of request rounds sent so far
  std::vector<wal::LogEntry> read_;  ///< scratch space, reused to avoid allocations
};

}  // namespace quorate::group
