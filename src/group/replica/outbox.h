#pragma once
// Sends a replica's messages: attaches the log entries that each message names, and passes it to the peer links.
//
// Invariants:
// 1. Urgent messages never wait. The others keep their order per node: one that waits for the disk or the pacer delays
//    later ones to the same node, but none to other nodes.
// 2. A message carries exactly the entries that the core named, or a prefix of them if they are too large. If they are
//    missing, nothing is sent.
// 3. Attached entries that were not sent are reported by take_dropped(), in a later loop iteration than the send. So a
//    core that sends again at once cannot loop forever. Only after a disk read are a few reports made at once.
// 4. A node that drops entries gets them at a low rate. Unlike in 3, the other messages with entries are simply lost.
// Owned by the replica's runtime, on the node's loop. `wake` is called when take_dropped() has something to return.

#include <string>
#include <vector>

#include "base/callback.h"
#include "base/fifo.h"
#include "consensus/contract/effect.h"
#include "env/timer.h"
#include "group/host_context.h"
#include "group/lineage/lineage_exchange.h"
#include "group/replica/replica_limits.h"
#include "group/transfer_pacer.h"

namespace quorate::group {

class Outbox {
 public:
  Outbox(GroupId group, HostContext& node, const ReplicaLimits& limits, const TransferOwner& owner,
         LineageExchange& lineage, Callback<> wake)
      : group_(group),
        node_(node),
        limits_(limits),
        owner_(owner),
        lineage_(lineage),
        wake_(wake),
        next_iteration_(node.loop, wake) {}

  /// `is_new`: the attached entries have just been proposed, so the nodes that forwarded them still have the requests
  /// (forwarded_requests.h).
  void send(consensus::Send message, bool is_new);
  /// Appends to `out` the entry ranges that could not be sent since the last call.
  void take_dropped(std::vector<consensus::SendDropped>& out);
  /// Frees the memory that no message uses.
  void release_buffers();
  /// Stops sending messages, permanently.
  void stop();

 private:
  /// The messages to one node that wait for entries from the disk, or for the end of a pause.
  struct PeerQueue {
    NodeId to;
    bool fetching = false;
    Instant resume_at{};            ///< the end of the pause after the last paced message
    std::size_t rest_of_slice = 0;  ///< bytes that may be sent before that pause, if a slice has several messages
    Instant backs_off_until{};      ///< applies only while the node drops entries
    Fifo<consensus::Send> parked;
  };
  enum class Attempt : std::uint8_t { finished, needs_disk, paused };

  /// Finds or creates the queue for `node`. The reference is valid until the next call.
  [[nodiscard]] PeerQueue& queue_of(NodeId node);
  [[nodiscard]] Attempt attempt(const consensus::Send& message, bool is_new, LogIndex& missing);
  [[nodiscard]] bool drops_entries(NodeId node) const;
  /// Charges the collected entries to the rate limit of a node that drops entries.
  void back_off(PeerQueue& queue);
  [[nodiscard]] bool extend_dropped(NodeId to, const consensus::Attach& attach);
  [[nodiscard]] bool is_paced(NodeId to, const consensus::Attach& attach) const;
  /// The bytes that a paced transfer may send before its next pause.
  [[nodiscard]] std::size_t slice_bytes(const PeerQueue& queue) const;
  [[nodiscard]] Attempt collect_paced(PeerQueue& queue, const consensus::Attach& attach, LogIndex& missing);
  /// Collects the attached entries into the node's buffer: up to `max_bytes`, but at least one.
  [[nodiscard]] Attempt collect(const consensus::Attach& attach, std::size_t max_bytes, LogIndex& missing);
  void pass_to_links(const consensus::Send& message, bool is_new);
  void park(PeerQueue& queue, consensus::Send message);
  void send_parked(PeerQueue& queue);
  void on_pause_ended(std::uint64_t);
  void fetch(PeerQueue& queue, LogIndex missing);
  void drop(NodeId to, LogIndex first, LogIndex last);
  void on_fetched(std::uint64_t queue, Status fetched);

  GroupId group_;
  HostContext& node_;
  const ReplicaLimits& limits_;
  const TransferOwner& owner_;
  LineageExchange& lineage_;
  std::vector<PeerQueue> queues_;  ///< one per node whose messages ever had to wait
  std::vector<consensus::SendDropped> dropped_;
  Callback<> wake_;
  env::Timer next_iteration_;
  env::Timer pause_timer_{node_.loop, Callback<>::to<&Outbox::on_pause_ended>(this)};
  bool stopped_ = false;
};

}  // namespace quorate::group
