#include "simulator/play/playground.h"

#include <algorithm>
#include <sstream>
#include <utility>

#include "base/assert.h"
#include "simulator/play/action.h"
#include "simulator/play/adversary.h"
#include "simulator/scenarios/describe.h"

namespace quorate::play {

using consensus::TimerKind;
using scenarios::Cluster;
using scenarios::name_of;
using scenarios::NodeEvent;
using std::chrono::milliseconds;

namespace {

constexpr Duration kScenarioStep = milliseconds(4);
constexpr int kSlowFactor = 10;
constexpr Duration kBetweenChanges = milliseconds(5);  // the gap between two membership changes
constexpr Duration kSnapshotTime = milliseconds(15);
constexpr std::uint64_t kIdsOfOneCluster = 1'000'000;

}  // namespace

Playground::Playground(const consensus::Protocol& protocol, std::uint64_t seed, std::uint64_t nodes)
    : transcript_(protocol), random_(seed) {
  QUORATE_ASSERT(nodes >= 1 && nodes <= kMaxNodes, "a playground has few nodes", nodes);
  (void)transcript_.run("nodes " + std::to_string(nodes) + " manual");
  own_cluster().checker = this;
  is_free_ = true;
}

Playground::Playground(const consensus::Protocol& protocol, const EmbeddedText& scenario)
    : transcript_(protocol), random_(1) {
  std::istringstream lines{std::string(scenario.text)};
  for (std::string line; std::getline(lines, line);) {
    if (!line.starts_with("  ")) {
      script_.push_back(line);
    }
  }
}

// ---- every step -------------------------------------------------------------------------------------------

void Playground::begin_step(std::string cause) {
  step_ = {.cause = std::move(cause), .comment = std::exchange(comment_, {}), .at = now_, .node_events = {}};
}

void Playground::end_step() {
  std::ranges::move(own_cluster().take_node_events(), std::back_inserter(step_.node_events));
  note_flights();
  if (is_free_) {
    schedule_work();
  }
}

void Playground::say(NodeId node, std::string text) {
  std::ranges::move(own_cluster().take_node_events(), std::back_inserter(step_.node_events));
  step_.node_events.push_back({.node = node, .text = std::move(text)});
}

/// Updates flights_ from the cluster's network: schedules the arrival of new messages, and removes those that are gone.
void Playground::note_flights() {
  std::set<std::uint64_t> present;
  for (const scenarios::Packet& packet : own_cluster().network) {
    const std::uint64_t id = first_id_ + packet.id;
    present.insert(id);
    if (!flights_.contains(id)) {
      Duration& last = last_due_[{packet.from, packet.to}];
      const Duration sent = departure_of(packet);
      last = std::max(last + timing_.between_messages, sent + travel_time(packet.from, packet.to));
      flights_[id] = {packet.from, packet.to, own_cluster().describe_message(packet), sent, last};
    }
  }
  std::erase_if(flights_, [&](const auto& one) { return one.first < kForwardIds && !present.contains(one.first); });
}

Duration Playground::departure_of(const scenarios::Packet& packet) const {
  const bool waits = is_serial_ && !packet.entries.empty() && cluster().unconfirmed(packet.from) > 0;
  return waits ? now_ + timing_.max_sync : now_;
}

Duration Playground::draw(Duration min, Duration max) {
  return min + Duration(random_.uniform(static_cast<std::uint64_t>((max - min).count()) + 1));
}

Duration Playground::travel_time(NodeId from, NodeId to) {
  return draw(timing_.min_travel, timing_.max_travel) * (slow_.contains({from, to}) ? kSlowFactor : 1);
}

bool Playground::exists(NodeId node) const { return std::ranges::count(cluster().node_ids(), node) != 0; }

/// Called for every effect before the cluster handles it. Used only to track the timers.
std::string Playground::check(const Cluster& /*cluster*/, NodeId node, const consensus::Effect& effect) {
  const auto stop_timer = [&](TimerKind kind) {
    std::erase_if(events_, [&](const Event& event) {
      return event.kind == Event::Kind::timer && event.node == node && event.timer == kind;
    });
  };
  if (const auto* set = std::get_if<consensus::SetTimer>(&effect)) {
    stop_timer(set->kind);
    events_.push_back({.kind = Event::Kind::timer,
                       .at = now_ + draw(set->min, set->max),
                       .node = node,
                       .timer = set->kind,
                       .min = set->min,
                       .max = set->max,
                       .set = now_});
  } else if (const auto* cancelled = std::get_if<consensus::CancelTimer>(&effect)) {
    stop_timer(cancelled->kind);
  }
  return {};
}

Playground::Timer Playground::election_timer(NodeId node) const {
  for (const Event& event : events_) {
    if (event.kind == Event::Kind::timer && event.node == node && event.timer == TimerKind::election) {
      return {event.set, event.at};
    }
  }
  return {};
}

bool Playground::step() { return is_free_ ? step_free() : step_scenario(); }

// ---- the scenario -----------------------------------------------------------------------------------------

bool Playground::step_scenario() {
  std::string cause = "settle";
  std::vector<NodeEvent> happened;
  while (!settles_ || !own_cluster().settle_one()) {
    settles_ = false;
    if (!commands_.empty()) {
      cause = commands_.front();
      commands_.pop_front();
      happened = transcript_.run(cause);
      break;
    }
    if (script_.empty()) {
      return false;
    }
    const std::string line = script_.front();
    script_.pop_front();
    if (line.starts_with("> ")) {
      expand(line.substr(2));
    } else if (line.starts_with("# ")) {
      comment_ += (comment_.empty() ? "" : " ") + line.substr(2);
    }
  }
  now_ += kScenarioStep;
  begin_step(std::move(cause));
  step_.node_events = std::move(happened);
  end_step();
  return true;
}

/// Runs setup commands immediately, and splits all other commands into small steps.
void Playground::expand(std::string command) {
  if (scenarios::is_quiet(command)) {
    command.erase(0, command.find(' ') + 1);
  }
  const std::vector<std::string> tokens = tokenize(command);
  const std::string& verb = tokens.front();
  if (verb == "status" || verb == "network" || verb == "timers") {
    return;  // these commands only print
  }
  if (verb == "nodes" || verb == "node" || verb == "preload" || verb == "forgive") {
    (void)transcript_.run(command);
    if (verb == "nodes") {
      own_cluster().checker = this;
      events_.clear();
      flights_.clear();
      first_id_ += kIdsOfOneCluster;
    }
  } else if (verb == "settle") {
    settles_ = true;
  } else if (verb == "deliver") {
    const std::string& link = tokens[1];
    const auto waiting =
        static_cast<std::uint64_t>(std::ranges::count_if(own_cluster().network, [&](const scenarios::Packet& packet) {
          return name_of(packet.from) + "->" + name_of(packet.to) == link;
        }));
    const std::uint64_t count = tokens.size() > 2 ? std::min(number_of(tokens[2]), waiting) : waiting;
    commands_.insert(commands_.end(), count, "deliver " + link + " 1");
  } else {
    commands_.push_back(command);
  }
}

// ---- free play --------------------------------------------------------------------------------------------

/// The user takes over from the scenario. From now on, events happen in the order of virtual time.
void Playground::become_free() {
  is_free_ = true;
  has_started_ = true;
  settles_ = false;
  commands_.clear();
  script_.clear();
  for (Event& event : events_) {
    event.set = now_;
    event.at = now_ + draw(event.min, event.max);
  }
  for (auto& [id, flight] : flights_) {
    Duration& last = last_due_[{flight.from, flight.to}];
    last = std::max(last + timing_.between_messages, now_ + travel_time(flight.from, flight.to));
    flight.due = last;
  }
  const std::vector<NodeId> nodes = own_cluster().node_ids();
  for (const NodeId node : nodes) {
    own_cluster().set_manual_disk(node, true);
  }
  for (const NodeId one : nodes) {
    for (const NodeId other : nodes) {
      if (one < other) {
        connect(one, other);
      }
    }
  }
}

bool Playground::step_free() {
  if (!has_started_) {
    start_all();
    return true;
  }
  const std::set<std::uint64_t> held = has_adversary_ ? held_packets(cluster()) : std::set<std::uint64_t>();
  const auto is_held = [&](std::uint64_t id) { return held.contains(id - first_id_); };
  const auto event = std::ranges::min_element(events_, {}, &Event::at);
  const auto flight = std::ranges::min_element(
      flights_, {}, [&](const auto& one) { return std::pair(is_held(one.first), one.second.due); });
  const bool can_deliver = flight != flights_.end() && !is_held(flight->first);
  if (can_deliver && (event == events_.end() || flight->second.due <= event->at)) {
    now_ = std::max(now_, flight->second.due);
    arrive(flight->first);
  } else if (event != events_.end()) {
    const Event due = *event;
    events_.erase(event);
    now_ = std::max(now_, due.at);
    handle_event(due);
  } else {
    return false;
  }
  end_step();
  return true;
}

void Playground::start_all() {
  has_started_ = true;
  begin_step("start");
  for (const NodeId node : own_cluster().node_ids()) {
    if (!own_cluster().is_alive(node)) {
      start(node);
    }
  }
  end_step();
}

void Playground::arrive(std::uint64_t id) {
  const Flight flight = flights_.at(id);
  begin_step("deliver " + name_of(flight.from) + "->" + name_of(flight.to));
  if (id >= kForwardIds) {
    flights_.erase(id);
    own_cluster().propose(flight.to, flight.commands, flight.from);
    return;
  }
  const auto packet = std::ranges::find(own_cluster().network, id - first_id_, &scenarios::Packet::id);
  own_cluster().deliver(static_cast<std::size_t>(packet - own_cluster().network.begin()));
}

void Playground::handle_event(const Event& event) {
  switch (event.kind) {
    case Event::Kind::timer:
      begin_step("fire " + name_of(event.node) + " " + std::string(scenarios::format_timer(event.timer)));
      own_cluster().fire(event.node, event.timer);
      break;
    case Event::Kind::sync:
      begin_step("persist " + name_of(event.node));
      own_cluster().persist(event.node, event.writes);
      break;
    case Event::Kind::link_lost:
      begin_step("down " + name_of(event.node) + " " + name_of(event.other));
      own_cluster().step(event.node, consensus::PeerDown{event.other, own_cluster().incarnation_of(event.other)});
      break;
    case Event::Kind::snapshot:
      begin_step("snapshot " + name_of(event.node));
      if (!own_cluster().snapshots.empty()) {
        own_cluster().send_snapshot(0, true);
      }
      break;
    case Event::Kind::members:
      begin_step("members " + name_of(event.node));
      if (const NodeId removed = members_.advance(own_cluster()); !removed.is_none() && cluster().is_alive(removed)) {
        stop(removed, false);
      }
      break;
    case Event::Kind::queued_write:
      begin_step("write " + name_of(event.node) + " " + queued_[event.node].front());
      write(event.node, {queued_[event.node].front()});
      queued_[event.node].pop_front();
      break;
  }
}

/// Schedules the events for pending disk syncs, queued writes and snapshots. A disk syncs one batch at a time; writes
/// that arrive during a sync go into the next batch.
void Playground::schedule_work() {
  const auto is_planned = [this](Event::Kind kind, NodeId node) {
    return std::ranges::any_of(events_, [&](const Event& one) { return one.kind == kind && one.node == node; });
  };
  for (const NodeId node : own_cluster().node_ids()) {
    const std::size_t writes = own_cluster().is_alive(node) ? own_cluster().unconfirmed(node) : 0;
    if (writes > 0 && !hanging_.contains(node) && !is_planned(Event::Kind::sync, node)) {
      events_.push_back({.kind = Event::Kind::sync,
                         .at = now_ + draw(timing_.min_sync, timing_.max_sync),
                         .node = node,
                         .writes = writes});
    }
  }
  for (const auto& [node, writes] : queued_) {
    const consensus::CoreStatus status = cluster().core(node).status();
    if (!writes.empty() && status.commit == status.last && !is_planned(Event::Kind::queued_write, node)) {
      events_.push_back({.kind = Event::Kind::queued_write, .at = now_, .node = node});
    }
  }
  if (!own_cluster().snapshots.empty() && !is_planned(Event::Kind::snapshot, own_cluster().snapshots.front().from)) {
    events_.push_back(
        {.kind = Event::Kind::snapshot, .at = now_ + kSnapshotTime, .node = own_cluster().snapshots.front().from});
  }
  std::erase_if(events_, [](const Event& event) { return event.kind == Event::Kind::members; });
  if (const NodeId node = members_.next_node(cluster()); !node.is_none()) {
    events_.push_back({.kind = Event::Kind::members, .at = now_ + kBetweenChanges, .node = node});
  }
}

void Playground::start(NodeId node) {
  own_cluster().start(node);
  for (const NodeId other : own_cluster().node_ids()) {
    if (other != node) {
      lose_messages(node, other);  // the node's earlier connections are gone
      connect(node, other);
    }
  }
}

void Playground::stop(NodeId node, bool loses_power) {
  own_cluster().crash(node, loses_power ? 0 : own_cluster().unconfirmed(node));
  hanging_.erase(node);
  queued_.erase(node);
  std::erase_if(events_, [node](const Event& event) { return event.node == node; });
  for (const NodeId other : own_cluster().node_ids()) {
    if (other != node && own_cluster().is_alive(other) && !own_cluster().cut_links.contains({node, other})) {
      // If a process is killed, its kernel resets the connections. After a power loss, peers notice only by timeout.
      const Duration noticed = loses_power ? kSilenceLimit : travel_time(node, other);
      events_.push_back({.kind = Event::Kind::link_lost, .at = now_ + noticed, .node = other, .other = node});
    }
  }
}

/// If the link between the two nodes works, sends PeerUp to both.
void Playground::connect(NodeId one, NodeId other) {
  std::erase_if(events_, [&](const Event& event) {
    if (event.kind != Event::Kind::link_lost) {
      return false;
    }
    return (event.node == one && event.other == other) || (event.node == other && event.other == one);
  });
  const bool are_both_alive = own_cluster().is_alive(one) && own_cluster().is_alive(other);
  if (are_both_alive && !own_cluster().cut_links.contains({one, other}) &&
      !own_cluster().cut_links.contains({other, one})) {
    own_cluster().step(one, consensus::PeerUp{other, own_cluster().incarnation_of(other)});
    own_cluster().step(other, consensus::PeerUp{one, own_cluster().incarnation_of(one)});
  }
}

void Playground::lose_messages(NodeId one, NodeId other) {
  const auto is_between = [&](const auto& message) {
    return (message.from == one && message.to == other) || (message.from == other && message.to == one);
  };
  std::erase_if(own_cluster().network, is_between);
  std::erase_if(flights_, [&](const auto& flight) { return is_between(flight.second); });
}

}  // namespace quorate::play
