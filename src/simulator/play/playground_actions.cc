// The user actions of the playground. Each is validated before the cluster sees it.

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text.h"
#include "simulator/play/action.h"
#include "simulator/play/playground.h"

namespace quorate::play {

using consensus::TimerKind;
using scenarios::name_of;

namespace {

constexpr std::size_t kMaxWritesAtOnce = 8;
constexpr std::uint64_t kLatestWaitUs = 100'000'000'000;

}  // namespace

void Playground::act(const std::string& action) {
  const bool takes_over = !is_free_ && !own_cluster().node_ids().empty();
  begin_step(action);
  if (takes_over) {
    become_free();
  }
  const std::vector<std::string> tokens = tokenize(action);
  if (tokens.empty() || own_cluster().node_ids().empty() || !do_action(tokens)) {
    say({}, std::string(kImpossible));
  }
  end_step();
}

bool Playground::do_action(const std::vector<std::string>& tokens) {
  const std::string& verb = tokens.front();
  if (tokens.size() == 1) {
    return do_plain_action(verb);
  }
  if (verb == "add" && tokens.size() == 2) {
    return add_members(number_of(tokens[1]));
  }
  if (verb == "wait" && tokens.size() == 2) {
    step_.at = now_ =
        std::max<Duration>(now_, std::chrono::microseconds(std::min(number_of(tokens[1]), kLatestWaitUs)));
    return true;
  }
  if (verb == "drop" && tokens.size() == 2) {
    return drop(number_of(tokens[1]));
  }
  const NodeId node = node_of(tokens[1]);
  if (!exists(node)) {
    return false;
  }
  if (tokens.size() == 2) {
    return do_node_action(verb, node);
  }
  if (verb == "write" || verb == "queue") {
    return do_client_action(verb, node, {tokens.begin() + 2, tokens.end()});
  }
  const NodeId other = tokens.size() == 3 ? node_of(tokens[2]) : NodeId();
  return exists(other) && other != node && do_link_action(verb, node, other);
}

bool Playground::do_plain_action(const std::string& verb) {
  if (verb == "adversary") {
    has_adversary_ = !has_adversary_;
  } else if (verb == "serial") {
    is_serial_ = !is_serial_;
  } else if (verb == "steady") {
    timing_ = kSteadyTiming;
  } else {
    return verb == "go" || (verb == "add" && add_members(1));
  }
  return true;
}

bool Playground::do_client_action(const std::string& verb, NodeId node, const std::vector<std::string>& commands) {
  if (!cluster().is_alive(node) || commands.size() > kMaxWritesAtOnce) {
    return false;
  }
  if (verb == "write") {
    write(node, commands);
  } else if (node == leader_of(cluster())) {
    std::ranges::copy(commands, std::back_inserter(queued_[node]));
  } else {
    return false;
  }
  return true;
}

bool Playground::do_node_action(const std::string& verb, NodeId node) {
  if (verb == "remove") {
    return can_change_members() && members_.remove(cluster(), node);
  }
  if (verb == "restart") {
    if (own_cluster().is_alive(node) || is_removed(node)) {
      return false;
    }
    start(node);
    return true;
  }
  if (!own_cluster().is_alive(node)) {
    return false;
  }
  if (verb == "crash" || verb == "power") {
    stop(node, verb == "power");
  } else if (verb == "hang") {
    if (hanging_.erase(node) == 0) {
      hanging_.insert(node);
      std::erase_if(events_,
                    [node](const Event& event) { return event.kind == Event::Kind::sync && event.node == node; });
    }
  } else if (verb == "compact") {
    return compact(node);
  } else if (verb == "read") {
    own_cluster().read(node, own_cluster().protocol().keeps_log() ? "the read" : "k");
  } else if (verb == "expire" && own_cluster().is_armed(node, TimerKind::election)) {
    std::erase_if(events_, [node](const Event& event) {
      return event.kind == Event::Kind::timer && event.node == node && event.timer == TimerKind::election;
    });
    own_cluster().fire(node, TimerKind::election);
  } else {
    return false;
  }
  return true;
}

bool Playground::do_link_action(const std::string& verb, NodeId one, NodeId other) {
  Links& cut = own_cluster().cut_links;
  if (verb == "cut") {
    cut.insert({one, other});
    cut.insert({other, one});
    lose_messages(one, other);
    for (const auto& [node, lost] : {std::pair(one, other), std::pair(other, one)}) {
      if (own_cluster().is_alive(node)) {
        events_.push_back({.kind = Event::Kind::link_lost, .at = now_ + kSilenceLimit, .node = node, .other = lost});
      }
    }
  } else if (verb == "slow") {
    slow_.insert({one, other});
    slow_.insert({other, one});
  } else if (verb == "heal") {
    slow_.erase({one, other});
    slow_.erase({other, one});
    const bool was_cut = cut.erase({one, other}) + cut.erase({other, one}) != 0;
    if (was_cut) {
      connect(one, other);
    }
  } else {
    return false;
  }
  return true;
}

/// Submits a client's write at `node`. A follower forwards it to its known leader, as the real service does.
void Playground::write(NodeId node, std::vector<std::string> commands) {
  if (!cluster().protocol().keeps_log()) {
    for (std::string& command : commands) {
      command = command.contains('=') ? command : "k=" + command;
    }
    own_cluster().propose(node, commands);
    return;
  }
  const NodeId leader = cluster().core(node).status().leader;
  if (leader == node || leader.is_none()) {
    own_cluster().propose(node, commands);
  } else if (cluster().cut_links.contains({node, leader})) {
    say(node, "cannot reach its leader " + name_of(leader) + ", so the client gets no answer");
  } else {
    flights_[kForwardIds + ++forwards_] = {
        node, leader, "write " + join(commands, " "), now_, now_ + travel_time(node, leader), commands};
    say(node, "passes the write to its leader " + name_of(leader));
  }
}

bool Playground::compact(NodeId node) {
  const LogIndex commit = cluster().core(node).status().commit;
  if (!cluster().protocol().cores.commits_by_quorum || !cluster().durable(node).log.contains(commit) ||
      !cluster().written(node).log.contains(commit)) {
    return false;
  }
  own_cluster().step(node, consensus::SnapshotTaken{cluster().snapshot_id(node, commit), {}});
  return true;
}

bool Playground::drop(std::uint64_t id) {
  const bool is_known = flights_.erase(id) != 0;
  std::erase_if(own_cluster().network, [&](const scenarios::Packet& packet) { return first_id_ + packet.id == id; });
  return is_known;
}

bool Playground::can_change_members() const {
  const consensus::CoreFactory& cores = cluster().protocol().cores;
  return cores.keeps_log() && cores.commits_by_quorum;
}

bool Playground::add_members(std::uint64_t count) {
  const std::vector<NodeId> nodes = cluster().node_ids();
  if (!can_change_members() || count == 0 || count > kMaxNodes - nodes.size()) {
    return false;
  }
  std::vector<NodeId> added;
  while (added.size() < count) {
    added.emplace_back(nodes.back().value() + added.size() + 1);
    own_cluster().add_node(added.back(), {.core = cluster().config_of(nodes.front()), .manual_disk = true});
    start(added.back());
  }
  members_.add(std::move(added));
  return true;
}

}  // namespace quorate::play
