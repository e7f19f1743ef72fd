#include "simulator/scenarios/cluster.h"

#include <algorithm>
#include <utility>

#include "simulator/scenarios/describe.h"

namespace quorate::scenarios {

using namespace consensus;  // NOLINT(google-build-using-namespace)

// ---- text -----------------------------------------------------------------------------------------------

std::string Cluster::format_status(NodeId id) const {
  const Node& node = nodes_.at(id);
  if (!node.core) {
    return name_of(id) + " is down";
  }
  const CoreStatus status = node.core->status();
  if (!protocol_.keeps_log()) {
    return name_of(id) + " " + std::string(name_of(status.role)) + (status.uncertain_tail ? ", memory uncertain" : "") +
           std::string(format_loss(status.loss)) + ", " + node.written.format_cells(protocol_.describe_cell);
  }
  return name_of(id) + " " + std::string(name_of(status.role)) + ", term " + to_text(status.term) + ", leader " +
         (status.leader.is_none() ? "none" : name_of(status.leader)) + ", commit " +
         std::to_string(status.commit.value()) + ", minimum match " + std::to_string(status.min_match.value()) +
         (status.uncertain_tail ? ", tail uncertain" : "") + std::string(format_loss(status.loss)) +
         (status.is_quiesced ? ", quiesced, " : ", ") + node.written.format_log();
}

std::string Cluster::describe_message(const Packet& packet) const {
  std::string text = protocol_.describe_message(packet.message.view());
  for (std::size_t i = 0; i < packet.entries.size(); ++i) {
    text += (i == 0 ? ": " : ", ") + to_text(packet.entries[i]);
  }
  return text;
}

std::string Cluster::request_id_name(RequestId request_id) const {
  const auto at = request_ids_.find(request_id);
  return at == request_ids_.end() ? "?" : at->second;
}

void Cluster::say(NodeId node, std::string text, NodeEvent::Kind kind, NodeId other, Role role) {
  if (records_text_) {
    node_events_.push_back({.kind = kind, .node = node, .other = other, .role = role, .text = std::move(text)});
  }
}

void Cluster::violation(std::string what) {
  say({}, "VIOLATION: " + what);
  violations_.push_back(std::move(what));
}

std::string Cluster::format_disk(NodeId id) const {
  const Disk& disk = nodes_.at(id).durable;
  return protocol_.describe_state(disk.state.view()) + ", " +
         (protocol_.keeps_log() ? disk.format_log() : disk.format_cells(protocol_.describe_cell));
}

// ---- disks and nodes ------------------------------------------------------------------------------------

std::vector<NodeId> Cluster::node_ids() const {
  std::vector<NodeId> ids;
  for (const auto& [id, node] : nodes_) {
    ids.push_back(id);
  }
  return ids;
}

void Cluster::add_node(NodeId id, Options options, Disk disk) {
  Node& node = nodes_[id];
  options.core.incarnation = node.options.core.incarnation;  // the incarnation number survives a new disk
  node.options = std::move(options);
  node.options.core.self = id;
  node.durable = disk;
  node.written = std::move(disk);
}

void Cluster::start(NodeId id, bool uncertain_tail) {
  Node& node = nodes_.at(id);
  node.options.core.incarnation = node.options.core.incarnation.next();
  node.executor = Executor();
  node.known.clear();
  PersistedState state = node.durable.persisted_state();
  state.uncertain_tail = uncertain_tail;
  state.loss = node.loss;
  node.commit = state.applied;
  node.applied = state.applied;
  say(id, "starts; its disk holds " + format_disk(id), NodeEvent::Kind::began);
  node.core = make_core(protocol_.cores, node.options.core, std::move(state));
  run_effects(id, node);
}

void Cluster::crash(NodeId id, std::size_t kept) {
  Node& node = nodes_.at(id);
  for (std::size_t i = 0; i < std::min(kept, node.unconfirmed.size()); ++i) {
    node.durable.apply(node.unconfirmed[i]);
    settle_loss(node, node.unconfirmed[i].write_seq);
  }
  node.repaired.reset();
  node.unconfirmed.clear();
  node.written = node.durable;
  node.timers.clear();
  node.core.reset();
  say(id, "stops; its disk keeps " + format_disk(id), NodeEvent::Kind::ended);
}

void Cluster::damage(NodeId id, LogIndex keep, bool forgets) {
  Node& node = nodes_.at(id);
  Disk& disk = node.durable;
  const EntryId end = disk.log.empty() ? disk.discarded : disk.log.rbegin()->second.id;
  disk.log.erase(disk.log.upper_bound(keep), disk.log.end());
  if (forgets) {
    disk.state = {};
  }
  if (forgets || node.loss.kind == Loss::Kind::none) {
    node.loss = {forgets ? Loss::Kind::promises : Loss::Kind::tail, end};
  }
  node.written = disk;
  std::erase_if(network, [id](const Packet& packet) { return packet.from == id; });
  say(id, "its disk is damaged; what is left: " + format_disk(id));
}

void Cluster::make_uninitialized(NodeId id, bool owns_membership) {
  persist(id);
  crash(id);
  Node& node = nodes_.at(id);
  const EntryId last = node.durable.log.empty() ? node.durable.discarded : node.durable.log.rbegin()->second.id;
  if (std::pair(last.term, last.index) > std::pair(node.loss.end.term, node.loss.end.index)) {
    node.loss = {std::max(node.loss.kind, Loss::Kind::tail), last};
  }
  Disk uninitialized;
  uninitialized.state = node.durable.state;
  node.durable = node.written = uninitialized;
  CoreConfig& config = node.options.core;
  if (!owns_membership) {
    config.initial_membership = {};
  }
  config.incarnation = config.incarnation.previous();
  start(id);
  for (const NodeId other : node_ids()) {
    if (other != id && is_alive(other)) {
      step(id, PeerUp{other, incarnation_of(other)});
    }
  }
}

void Cluster::link_all() {
  for (const NodeId id : node_ids()) {
    for (const NodeId other : node_ids()) {
      if (other != id && is_alive(other)) {
        step(id, PeerUp{other, incarnation_of(other)});
      }
    }
  }
}

void Cluster::damage_cells(NodeId id, const std::string& cell) {
  Node& node = nodes_.at(id);
  if (cell.empty()) {
    node.durable = Disk();
  } else {
    node.durable.cells.erase(cell);
  }
  node.loss = {Loss::Kind::promises, {}};
  node.written = node.durable;
  std::erase_if(network, [id](const Packet& packet) { return packet.from == id; });
  say(id, "its disk is damaged; what is left: " + format_disk(id));
}

void Cluster::settle_loss(Node& node, WriteSeq durable) {
  if (node.repaired && *node.repaired <= durable) {
    node.loss = {};
    node.repaired.reset();
  }
}

void Cluster::set_manual_disk(NodeId id, bool manual) {
  nodes_.at(id).options.manual_disk = manual;
  if (!manual) {
    persist(id);
  }
}

void Cluster::persist(NodeId id, std::size_t count) {
  Node& node = nodes_.at(id);
  if (node.core != nullptr) {
    confirm(id, node, count == 0 ? node.unconfirmed.size() : std::min(count, node.unconfirmed.size()));
  }
}

void Cluster::confirm(NodeId id, Node& node, std::size_t count) {
  if (count == 0) {
    return;
  }
  WriteSeq write_seq;
  for (; count > 0; --count) {
    write_seq = node.unconfirmed.front().write_seq;
    node.durable.apply(node.unconfirmed.front());
    settle_loss(node, write_seq);
    node.unconfirmed.pop_front();
  }
  if (node.options.manual_disk) {
    say(id, "write " + std::to_string(write_seq.value()) + " is durable", NodeEvent::Kind::durable);
  }
  std::vector<Effect> ready;
  node.executor.confirm(write_seq, ready);
  for (const Effect& effect : ready) {
    handle_effect(id, node, effect);
  }
  step(id, Persisted{write_seq});
}

// ---- steps ----------------------------------------------------------------------------------------------

void Cluster::step(NodeId id, const Input& input) {
  Node& node = nodes_.at(id);
  if (node.core == nullptr) {
    return;
  }
  node.core->step(Instant(), input);
  run_effects(id, node);
}

EntryId Cluster::snapshot_id(NodeId source, LogIndex index) const {
  const Disk& disk = nodes_.at(source).written;
  const auto entry = disk.log.find(index);
  return entry == disk.log.end() ? disk.discarded : entry->second.id;
}

bool Cluster::offer_snapshot(NodeId from, NodeId to, EntryId id) {
  step(to, SnapshotOffered{from, id});
  return requested_.erase({to, id.index}) != 0;
}

void Cluster::receive_snapshot(NodeId from, NodeId to, EntryId id) {
  step(to, SnapshotReceived{id, nodes_.at(from).core->status().membership, Generation(2)});
}

void Cluster::send_snapshot(std::size_t index, bool arrives) {
  const SnapshotTask task = snapshots[index];
  snapshots.erase(snapshots.begin() + static_cast<std::ptrdiff_t>(index));
  if (!is_alive(task.from)) {
    return;
  }
  const EntryId id = snapshot_id(task.from, nodes_.at(task.from).applied);
  arrives = arrives && is_alive(task.to) && !cut_links.contains({task.from, task.to});
  if (arrives && offer_snapshot(task.from, task.to, id)) {
    receive_snapshot(task.from, task.to, id);
    persist(task.to);
  }
  step(task.from, SnapshotSent{task.to, arrives, id.index});
}

void Cluster::fire(NodeId id, TimerKind kind) {
  if (nodes_.at(id).timers.erase(kind) != 0) {
    step(id, TimerFired{kind});
  } else {
    say(id, "has no " + std::string(format_timer(kind)) + " timer armed");
  }
}

void Cluster::propose(NodeId id, const std::vector<std::string>& payloads, NodeId origin) {
  if (!protocol_.keeps_log()) {
    propose_cells(id, payloads);
    return;
  }
  Propose input;
  for (const std::string& payload : payloads) {
    input.batch.push_back({.request_id = new_request(payload), .payload = Buffer::copy_of(payload), .origin = origin});
  }
  step(id, input);
}

void Cluster::propose_cells(NodeId id, const std::vector<std::string>& payloads) {
  std::vector<CellProposal> batch;
  for (const std::string& payload : payloads) {
    const std::size_t sign = payload.find('=');
    const std::string cell = payload.substr(0, sign);
    const std::string value = sign == std::string::npos ? "" : payload.substr(sign + 1);
    proposed_.insert({cell, value});
    batch.push_back(
        {.request_id = new_request(payload), .cell = Buffer::copy_of(cell), .value = Buffer::copy_of(value)});
  }
  if (Node& node = nodes_.at(id); node.core != nullptr) {
    cells_of(*node.core).propose(batch);
    run_effects(id, node);
  }
}

RequestId Cluster::new_request(const std::string& name) {
  const RequestId request_id(++last_request_id_);
  request_ids_[request_id] = name;
  return request_id;
}

void Cluster::read(NodeId id, const std::string& read_name) {
  const RequestId request_id = new_request(read_name);
  committed_at_read_[request_id] = committed_.empty() ? LogIndex() : committed_.rbegin()->first;
  if (decided_.contains(read_name)) {
    decided_at_read_.insert(request_id);
  }
  if (protocol_.keeps_log()) {
    step(id, Read{request_id});
  } else if (Node& node = nodes_.at(id); node.core != nullptr) {
    cells_of(*node.core).read({request_id, Buffer::copy_of(read_name)});
    run_effects(id, node);
  }
}

void Cluster::reconfigure(NodeId id, const Membership& target) {
  step(id, Reconfigure{new_request(format_membership(target)), target});
}

void Cluster::deliver(std::size_t index) {
  const Packet packet = std::move(network[index]);
  network.erase(network.begin() + static_cast<std::ptrdiff_t>(index));
  if (!is_alive(packet.to)) {
    say(packet.to,
        "is down: lost from " + name_of(packet.from) + " " + protocol_.describe_message(packet.message.view()),
        NodeEvent::Kind::missed, packet.from);
    return;
  }
  say(packet.to, describe_message(packet), NodeEvent::Kind::arrived, packet.from);
  step(packet.to, Receive{.from = packet.from, .message = packet.message.view(), .entries = packet.entries});
}

void Cluster::deliver_urgent() {
  for (;;) {
    const auto urgent = std::ranges::find_if(network, &Packet::is_urgent);
    if (urgent == network.end()) {
      return;
    }
    deliver(static_cast<std::size_t>(urgent - network.begin()));
  }
}

void Cluster::settle() {
  constexpr int kLimit = 20000;
  for (int i = 0; i < kLimit; ++i) {
    if (!settle_one()) {
      return;
    }
  }
  violation("the network does not become quiet");
}

bool Cluster::settle_one() {
  if (!network.empty()) {
    deliver(0);
    return true;
  }
  if (carries_snapshots && !snapshots.empty()) {
    send_snapshot(0, true);
    return true;
  }
  const auto busy = std::ranges::find_if(
      nodes_, [](const auto& one) { return one.second.core != nullptr && !one.second.unconfirmed.empty(); });
  if (busy == nodes_.end()) {
    return false;
  }
  persist(busy->first);
  return true;
}

}  // namespace quorate::scenarios
