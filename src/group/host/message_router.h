#pragma once
// Owns the links of a node, and routes their messages and events to the replicas.
//
// Invariants:
// 1. A message that names an unknown group or breaks the format is dropped and traced. But a consensus message for a
//    range is buffered briefly, until its replica starts.
// 2. A link event of an earlier incarnation of a node never reaches a core.
// 3. A replica gets the pending link events before any message.
// 4. After a restart the node listens: it holds all messages until it has tried each peer once, for at most an election
//    timeout. So it learns of a rollback of its disk before it votes, if a prover is reachable.
// Owned by the host, on the node's loop.

#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "group/host/early_messages.h"
#include "group/host/history_guard.h"
#include "group/host/host.h"
#include "group/host/hosted_groups.h"
#include "group/host/link_events.h"
#include "group/host/member_links.h"
#include "group/host_context.h"
#include "group/lost_node_guard.h"
#include "group/message.h"
#include "group/repair/payload_repair.h"

namespace quorate::group {

class MessageRouter final : private peer::MeshEvents {
 public:
  MessageRouter(peer::KnownIncarnations& known_incarnations, HistoryGuard& history, HostContext& node,
                const HostedGroups& groups, MemberLinks& members, HostEvents& events);

  /// Listens and connects. Sets HostContext::mesh.
  [[nodiscard]] Status start(const peer::MeshConfig& config, env::Transport& transport, PayloadRepair& repair);
  /// Starts a replica on a node that is already running, and tells it which nodes are connected.
  void start_late(CoreDriver& replica);
  /// Notifies the other nodes that this node's replica of a range has stopped, or has started uninitialized. Their
  /// replicas receive a PeerUp input, because a quiesced group would otherwise not notice the change.
  void announce_change(GroupId group);

  /// The time since the link to `node` last went down, or else since the start.
  [[nodiscard]] Duration absence_of(NodeId node) const;

 private:
  struct HeldMessage {
    NodeId from;
    peer::Channel channel;
    GroupId group;
    Buffer bytes;
  };

  // peer::MeshEvents
  void on_message(NodeId from, peer::Channel channel, GroupId group, Buffer message) override;
  void on_peer_up(NodeId node, Incarnation incarnation) override;
  void on_peer_down(NodeId node, Incarnation incarnation, std::string_view reason) override;
  void on_peer_suspected(NodeId node) override;
  void on_gossip(NodeId node) override;
  void on_peer_rejected(NodeId node, std::string_view reason) override { events_.on_peer_rejected(node, reason); }
  void on_refusal(NodeId node, const peer::Refusal& refusal, bool is_ours) override;
  void on_peer_tried(NodeId node) override;
  void on_rolled_back(NodeId prover, const peer::SeenStart& seen) override { history_.on_rolled_back(prover, seen); }
  [[nodiscard]] std::optional<peer::Refusal> on_unknown_prover(NodeId prover, bool /*is_voter*/) override {
    return history_.on_unknown_prover(prover);
  }
  void on_quorum_claim(NodeId node, peer::QuorumClaim claim) override { history_.on_quorum_claim(node, claim); }
  [[nodiscard]] peer::ClusterTimeline timeline() override;
  [[nodiscard]] bool is_voter() const override;
  [[nodiscard]] std::optional<peer::QuorumClaim> quorum_claim_for(NodeId node) const override {
    return history_.quorum_claim_for(node);
  }
  void on_link_event(NodeId node, peer::LinkEvent event) override { events_.on_link_event(node, event); }
  void on_removed(std::string_view reason) override { members_.on_removed(reason); }
  [[nodiscard]] Buffer describe_members(std::string_view joining) override { return members_.describe(joining); }
  [[nodiscard]] std::vector<peer::MemberNames> member_names() override { return events_.member_names(); }

  /// True if the core may get `received_`, a message of this size. Completes its entries first.
  [[nodiscard]] bool admits(const HostedGroups::Hosted& hosted, NodeId from, std::size_t bytes);
  /// True if the disk has no space for the entries or the snapshot that this replica has received.
  [[nodiscard]] bool drops_data(const CoreDriver& replica, std::size_t bytes, bool is_snapshot) const;
  void end_listening(std::uint64_t);
  void on_incarnation_recorded(std::uint64_t, NodeId node);
  void on_incarnations_failed(std::uint64_t, const Error& reason);

  peer::KnownIncarnations& known_incarnations_;
  HistoryGuard& history_;
  HostContext& node_;
  const HostedGroups& groups_;
  MemberLinks& members_;
  HostEvents& events_;
  LinkEvents link_events_;
  EarlyMessages early_;
  LostNodeGuard lost_node_guard_;
  PayloadRepair* repair_ = nullptr;       ///< set by start()
  std::map<NodeId, Incarnation> latest_;  ///< the latest incarnation seen of each node
  std::map<NodeId, Instant> lost_at_;     ///< when the link to each node last went down
  Instant started_at_;
  NodeId self_;
  std::set<NodeId> untried_;
  std::vector<HeldMessage> held_;
  std::size_t held_bytes_ = 0;
  env::Timer listening_timer_{node_.loop, Callback<>::to<&MessageRouter::end_listening>(this)};
  GroupMessage received_;  ///< scratch space, reused to avoid allocations
  std::unique_ptr<peer::Mesh> mesh_;
};

}  // namespace quorate::group
