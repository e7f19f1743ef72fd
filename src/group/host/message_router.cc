#include "group/host/message_router.h"

#include <utility>

#include "group/conditions/condition_monitor.h"
#include "group/forwarded_requests.h"
#include "group/range_groups.h"
#include "group/snapshot/message.h"

namespace quorate::group {
namespace {

/// The message that announce_change() sends: a consensus message with no core bytes and no entries.
constexpr ByteView kReplicaChanged("\0\0", 2);
constexpr std::size_t kMaxHeldBytes = 64U << 20;
/// Such messages pass a full log, so that one busy group does not delay the sessions and locks of another.
constexpr std::size_t kSmallAppendBytes = 4096;

/// The bytes that a snapshot message counts against the free disk space and memory; 0 if it brings no data. An offer
/// counts only if it would begin a transfer: during one, it shows that both sides are still there.
std::size_t data_bytes_of(const SnapshotMessage& message, std::size_t wire_bytes, const ReplicaImpl& replica) {
  if (const auto* const compressed = std::get_if<CompressedChunk>(&message)) {
    return compressed->plain_bytes;
  }
  const bool has_data = std::holds_alternative<SnapshotChunk>(message) ||
                        (std::holds_alternative<SnapshotOffer>(message) && !replica.receives_snapshot_since());
  return has_data ? wire_bytes : 0;
}

bool has_membership_leader(const HostedGroups& groups) {
  return !groups.all().empty() && !groups.all().begin()->second.runtime->core().status().leader.is_none();
}

}  // namespace

MessageRouter::MessageRouter(peer::KnownIncarnations& known_incarnations, HistoryGuard& history, HostContext& node,
                             const HostedGroups& groups, MemberLinks& members, HostEvents& events)
    : known_incarnations_(known_incarnations),
      history_(history),
      node_(node),
      groups_(groups),
      members_(members),
      events_(events),
      link_events_(node, groups),
      lost_node_guard_(
          node, [&groups] { return has_membership_leader(groups); },
          [&events](const Error& reason) { events.on_stopped(reason); }) {
  known_incarnations_.set_events(Callback<NodeId>::to<&MessageRouter::on_incarnation_recorded>(this),
                                 Callback<const Error&>::to<&MessageRouter::on_incarnations_failed>(this));
}

Status MessageRouter::start(const peer::MeshConfig& config, env::Transport& transport, PayloadRepair& repair) {
  repair_ = &repair;
  self_ = config.self;
  if (config.checks_history && config.instance.incarnation > Incarnation(1) && !config.peers.empty()) {
    node_.history.is_listening = true;
    for (const peer::Peer& peer : config.peers) {
      untried_.insert(peer.node);
    }
    listening_timer_.arm(node_.clock.now() + config.silence_limit);
  }
  Result<std::unique_ptr<peer::Mesh>> mesh = peer::Mesh::start(config, node_.loop, node_.clock, node_.entropy,
                                                               transport, known_incarnations_, *this, node_.traces);
  if (!mesh) {
    return std::unexpected<Error>(std::move(mesh).error());
  }
  mesh_ = std::move(*mesh);
  node_.mesh = mesh_.get();
  started_at_ = node_.clock.now();
  return {};
}

void MessageRouter::on_peer_tried(NodeId node) {
  if (untried_.erase(node) != 0 && untried_.empty()) {
    listening_timer_.arm(node_.clock.now());
  }
}

void MessageRouter::end_listening(std::uint64_t) {
  node_.history.is_listening = false;
  untried_.clear();
  for (HeldMessage& held : std::exchange(held_, {})) {
    if (mesh_->is_up(held.from)) {  // an earlier message may have shown a fork
      on_message(held.from, held.channel, held.group, std::move(held.bytes));
    }
  }
}

void MessageRouter::on_refusal(NodeId node, const peer::Refusal& refusal, bool is_ours) {
  if (!is_ours) {
    history_.on_refused_by(node, refusal);
  }
  if (!is_ours && refusal.code == peer::RefusalCode::declared_lost) {
    lost_node_guard_.on_refused(refusal.text);
  }
  events_.on_refusal(node, refusal, is_ours);
}

peer::ClusterTimeline MessageRouter::timeline() {
  ReplicaImpl* const first = groups_.all().empty() ? nullptr : groups_.all().begin()->second.replica;
  return first == nullptr ? peer::ClusterTimeline() : first->timeline();
}

bool MessageRouter::is_voter() const {
  return !history_.is_quarantined() && !groups_.all().empty() &&
         groups_.all().begin()->second.runtime->core().status().membership.is_voter(self_);
}

void MessageRouter::start_late(CoreDriver& replica) {
  const GroupId group = replica.group();
  link_events_.skip(group);
  replica.start();
  for (const auto& [node, incarnation] : latest_) {
    if (mesh_->is_up(node)) {
      replica.on_peer_up(node, incarnation);
    }
  }
  if (replica.core().status().membership.voters.empty()) {
    announce_change(group);
  }
  for (EarlyMessages::Message& early : early_.take(node_.clock.now(), group)) {
    node_.traces.trace({"group.early_message_delivered", group.value(), early.from.value()});
    if (mesh_->is_up(early.from)) {
      on_message(early.from, peer::Channel::consensus, group, std::move(early.bytes));
    }
  }
}

/// Tells the other nodes that this node's replica of `group` has changed. It tells all of them, because an
/// uninitialized replica does not know the group's members.
void MessageRouter::announce_change(GroupId group) {
  if (!is_range(group)) {
    return;
  }
  const Buffer message = Buffer::copy_of(kReplicaChanged);
  for (const auto& [node, incarnation] : latest_) {
    (void)mesh_->send_urgent(node, peer::Channel::consensus, group, {&message, 1});
  }
}

Duration MessageRouter::absence_of(NodeId node) const {
  if (mesh_ == nullptr) {
    return {};
  }
  const auto lost = lost_at_.find(node);
  return node_.clock.now() - (lost == lost_at_.end() ? started_at_ : lost->second);
}

void MessageRouter::on_message(NodeId from, peer::Channel channel, GroupId group, Buffer message) {
  if (node_.history.is_listening) {
    if (held_bytes_ < kMaxHeldBytes) {
      held_bytes_ += message.size() + sizeof(HeldMessage);
      held_.push_back({from, channel, group, Buffer::copy_of(message.view())});
    }
    return;
  }
  const HostedGroups::Hosted* hosted = groups_.find(group);
  const bool has_started = hosted != nullptr && hosted->runtime->is_started();
  if (!has_started && channel == peer::Channel::consensus && is_range(group)) {
    if (message.view() != kReplicaChanged) {
      early_.keep(node_.clock.now(), from, group, message.view());
    }
    return;
  }
  if (hosted == nullptr || groups_.is_stopped()) {
    node_.traces.trace({"group.message_for_unknown_group", group.value(), from.value()});
    return;
  }
  link_events_.catch_up(group);
  codec::UnknownField unknown;
  switch (channel) {
    case peer::Channel::consensus:
      if (is_range(group) && message.view() == kReplicaChanged) {
        hosted->runtime->on_peer_up(from, latest_[from]);
        return;
      }
      if (decode_message(message, received_, &unknown)) {
        if (admits(*hosted, from, message.size())) {
          hosted->runtime->on_message(from, received_.core_bytes, received_.entries);
        }
        received_.entries.clear();
        return;
      }
      received_.entries.clear();
      break;
    case peer::Channel::service:
      if (hosted->replica != nullptr) {
        hosted->replica->events().on_service_message(from, std::move(message));
        return;
      }
      break;
    case peer::Channel::snapshot:
      if (const auto decoded = decode_snapshot_message(message, &unknown); decoded && hosted->replica != nullptr) {
        const std::size_t data_bytes = data_bytes_of(*decoded, message.size(), *hosted->replica);
        if (data_bytes == 0 || !drops_data(*hosted->runtime, data_bytes, /*is_snapshot=*/true)) {
          hosted->replica->on_snapshot_message(from, *decoded);
        }
        return;
      }
      break;
    case peer::Channel::repairing:
      if (const auto decoded = decode_payload_repair_message(message, &unknown)) {
        repair_->on_message(from, group, *decoded);
        return;
      }
      break;
  }
  if (unknown.is_present()) {
    node_.traces.trace({"group.critical_field_unknown", from.value(), unknown.number});
  } else {
    node_.traces.trace({"group.message_malformed", group.value(), from.value()});
  }
}

bool MessageRouter::admits(const HostedGroups::Hosted& hosted, NodeId from, std::size_t bytes) {
  ReplicaImpl* const replica = hosted.replica;
  if (replica == nullptr) {
    return received_.omitted.empty();
  }
  if (!received_.omitted.empty()) {
    const std::optional<std::size_t> restored_bytes = restore_forwarded_requests(received_, replica->events());
    node_.traces.trace({restored_bytes ? "group.forwarded_request_restored" : "group.forwarded_request_missing",
                        replica->group().value(), from.value()});
    if (!restored_bytes) {
      return false;
    }
    bytes += *restored_bytes;
  }
  if (!replica->check_lineage(from, received_) || replica->is_fenced()) {
    return false;
  }
  if (received_.entries.empty()) {
    return true;
  }
  if (bytes > kSmallAppendBytes && node_.conditions->is_log_overrun()) {
    node_.traces.trace({"group.data_dropped_for_memory", replica->group().value(), bytes});
    return false;
  }
  return !drops_data(*replica, bytes, /*is_snapshot=*/false) && replica->admit_entries(bytes);
}

/// Heartbeats and votes still arrive, and the leader sends the rest again later.
bool MessageRouter::drops_data(const CoreDriver& replica, std::size_t bytes, bool is_snapshot) const {
  ConditionMonitor& conditions = *node_.conditions;
  conditions.note_written(bytes);
  if (!conditions.has_pressure() && !conditions.has_hung_engine()) {
    return false;
  }
  const consensus::CoreStatus status = replica.core().status();
  return !conditions.admit_data({replica.group(), status.membership, status.leader}, bytes, is_snapshot);
}

void MessageRouter::on_gossip(NodeId node) { node_.conditions->on_gossip(node); }

void MessageRouter::on_peer_up(NodeId node, Incarnation incarnation) {
  Incarnation& latest = latest_[node];
  if (incarnation < latest) {
    node_.traces.trace({"group.peer_up_outdated", node.value(), incarnation.value()});
    return;
  }
  latest = incarnation;
  early_.drop_from(node);
  history_.on_peer_up(node);
  link_events_.add(node, incarnation, /*is_up=*/true);
  repair_->on_peer_up(node);
}

void MessageRouter::on_peer_down(NodeId node, Incarnation incarnation, std::string_view /*reason*/) {
  node_.conditions->on_peer_down(node);
  std::erase_if(held_, [node](const HeldMessage& held) { return held.from == node; });
  if (incarnation < latest_[node]) {
    node_.traces.trace({"group.peer_down_outdated", node.value(), incarnation.value()});
    return;
  }
  lost_at_[node] = node_.clock.now();
  link_events_.add(node, incarnation, /*is_up=*/false);
}

/// Tells the polled groups that `node` may have failed. The others react only when the link is down, because a false
/// alarm must not start thousands of elections. Quiesced replicas are skipped too, because no heartbeat would end it.
void MessageRouter::on_peer_suspected(NodeId node) {
  for (const auto& [group, hosted] : groups_.all()) {
    if (is_range(group)) {
      break;
    }
    if (!hosted.runtime->core().status().is_quiesced) {
      hosted.runtime->on_peer_suspected(node);
    }
  }
}

void MessageRouter::on_incarnation_recorded(std::uint64_t, NodeId node) {
  if (node == self_) {
    history_.on_saved();
  } else if (mesh_ != nullptr && !groups_.is_stopped()) {
    mesh_->on_incarnation_recorded(node);
  }
}

void MessageRouter::on_incarnations_failed(std::uint64_t, const Error& reason) {
  node_.owner.on_fatal(
      {reason.code, reason.text + ". So this node stops; nothing it acknowledged is lost. Check the disk, then start "
                                  "the node again."});
}

}  // namespace quorate::group
