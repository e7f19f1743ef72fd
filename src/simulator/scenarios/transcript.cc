#include "simulator/scenarios/transcript.h"

#include <algorithm>
#include <sstream>

#include "base/text.h"
#include "base/version.h"
#include "codec/added_fields.h"
#include "consensus/contract/membership_codec.h"
#include "simulator/scenarios/describe.h"

namespace quorate::scenarios {

using consensus::TimerKind;

namespace {

using Tokens = std::vector<std::string>;

std::uint64_t to_number(const std::string& text) { return parse_number(text).value_or(0); }

NodeId to_node(const std::string& text) { return NodeId(text.starts_with('n') ? to_number(text.substr(1)) : 0); }

std::pair<NodeId, NodeId> to_link(const std::string& text) {
  const std::size_t arrow = text.find("->");
  if (arrow == std::string::npos) {
    return {};
  }
  return {to_node(text.substr(0, arrow)), to_node(text.substr(arrow + 2))};
}

/// Parses a list of nodes, such as "n1,n2".
std::vector<NodeId> to_nodes(const std::string& text) {
  std::vector<NodeId> nodes;
  std::istringstream stream(text);
  for (std::string node; std::getline(stream, node, ',');) {
    nodes.push_back(to_node(node));
  }
  return nodes;
}

/// Parses a membership of the form "n1,n2 [learners n3,n4]", starting at tokens[first].
consensus::Membership to_membership(const Tokens& tokens, std::size_t first) {
  consensus::Membership membership;
  membership.voters = to_nodes(tokens.at(first));
  if (tokens.size() > first + 2 && tokens[first + 1] == "learners") {
    membership.learners = to_nodes(tokens[first + 2]);
  }
  return membership;
}

/// Parses an entry's payload: "members=n1,n2" gives a configuration entry, and any other text gives a command.
consensus::Entry to_entry(EntryId id, const std::string& text) {
  constexpr std::string_view kMembers = "members=";
  if (!text.starts_with(kMembers)) {
    return {id, consensus::EntryKind::command, Buffer::copy_of(text)};
  }
  consensus::Membership membership;
  membership.voters = to_nodes(text.substr(kMembers.size()));
  return {id, consensus::EntryKind::configuration, consensus::encode_membership(membership)};
}

}  // namespace

std::vector<NodeEvent> Transcript::run(const std::string& command) {
  std::istringstream stream(command);
  Tokens tokens;
  for (std::string word; stream >> word;) {
    tokens.push_back(word);
  }
  if (!tokens.empty() && tokens.front() == "quietly") {
    tokens.erase(tokens.begin());
  }
  if (tokens.empty() || !do_command(tokens)) {
    problems_.push_back("unknown command: " + command);
  }
  std::vector<NodeEvent> happened = cluster_->take_node_events();
  for (std::string& line : std::exchange(output_, {})) {
    happened.push_back({.text = std::move(line)});
  }
  return happened;
}

void Transcript::end() {
  problems_.insert(problems_.end(), cluster_->violations().begin(), cluster_->violations().end());
  trace_points_.insert(cluster_->trace_points().begin(), cluster_->trace_points().end());
}

bool Transcript::do_command(const Tokens& tokens) {
  const std::string& verb = tokens.front();
  if (verb == "nodes") {
    make_nodes(tokens);
    return true;
  }
  return do_incarnation(verb, tokens) || do_input(verb, tokens) || do_network(verb, tokens) || do_inspect(verb, tokens);
}

void Transcript::make_nodes(const Tokens& tokens) {
  end();
  cluster_ = std::make_unique<Cluster>(cluster_->protocol());
  Cluster::Options options;
  std::set<NodeId> absent;
  const std::uint64_t count = to_number(tokens.at(1));
  for (std::size_t i = 2; i < tokens.size(); ++i) {
    if (tokens[i] == "no-pre-vote") {
      options.core.pre_vote = false;
    } else if (tokens[i] == "no-check-quorum") {
      options.core.check_quorum = false;
    } else if (tokens[i] == "window") {
      options.core.window_messages = to_number(tokens.at(i + 1));
      options.core.window_entries = to_number(tokens.at(i + 2));
    } else if (tokens[i] == "per-message") {
      options.core.max_entries_per_message = to_number(tokens.at(i + 1));
    } else if (tokens[i] == "notice-delay") {
      options.core.commit_notice_delay = std::chrono::milliseconds(to_number(tokens.at(i + 1)));
    } else if (tokens[i] == "quorums") {
      options.core.quorum_sizes.phase_1 = static_cast<std::uint32_t>(to_number(tokens.at(i + 1)));
      options.core.quorum_sizes.phase_2 = static_cast<std::uint32_t>(to_number(tokens.at(i + 2)));
    } else if (tokens[i] == "defer") {
      options.core.defers_appends = true;
    } else if (tokens[i] == "quiesce") {
      options.core.may_quiesce = true;
    } else if (tokens[i] == "manual") {
      options.manual_disk = true;
    } else if (tokens[i] == "learner") {
      options.core.initial_membership.learners.push_back(to_node(tokens.at(i + 1)));
    } else if (tokens[i] == "weight") {
      options.core.initial_membership.weights.push_back({to_number(tokens.at(i + 2)), to_node(tokens.at(i + 1)),
                                                         static_cast<std::uint32_t>(to_number(tokens.at(i + 3)))});
    } else if (tokens[i] == "absent") {
      absent.insert(to_node(tokens.at(i + 1)));
    }
  }
  for (std::uint64_t id = 1; id <= count; ++id) {
    if (!options.core.initial_membership.contains(NodeId(id)) && !absent.contains(NodeId(id))) {
      options.core.initial_membership.voters.emplace_back(id);
    }
  }
  std::ranges::sort(options.core.initial_membership.weights);
  options_ = options;
  for (std::uint64_t id = 1; id <= count; ++id) {
    cluster_->add_node(NodeId(id), options);
  }
}

bool Transcript::preload(const Tokens& tokens) {
  const auto log = std::ranges::find_if(
      tokens, [](const std::string& word) { return word == "log" || word.find(':') != std::string::npos; });
  std::string state;
  for (auto word = tokens.begin() + 2; word < log; ++word) {
    state += (state.empty() ? "" : " ") + *word;
  }
  const std::optional<Buffer> blob = cluster_->protocol().parse_state(state);
  if (!blob) {
    return false;
  }
  Disk disk;
  disk.state = *blob;
  std::uint64_t index = 0;
  for (auto word = log; word != tokens.end(); ++word) {
    if (const std::size_t colon = word->find(':'); colon != std::string::npos) {
      const EntryId id{LogIndex(++index), parse_term(word->substr(0, colon))};
      disk.log[id.index] = to_entry(id, word->substr(colon + 1));
    }
  }
  cluster_->add_node(to_node(tokens.at(1)), options_, std::move(disk));
  return true;
}

void Transcript::make_odd_node(const Tokens& tokens) {
  Cluster::Options odd = options_;
  odd.core.pre_vote = tokens.at(2) != "no-pre-vote";
  odd.core.campaigns_at_once = tokens.at(2) == "at-once";
  cluster_->add_node(to_node(tokens.at(1)), odd);
}

bool Transcript::do_incarnation(const std::string& verb, const Tokens& tokens) {
  if (verb == "preload") {
    return preload(tokens);
  }
  if (verb == "node") {
    make_odd_node(tokens);
  } else if (verb == "start") {
    for (const NodeId node : cluster_->node_ids()) {
      if (tokens.size() == 1 || std::ranges::find(tokens, name_of(node)) != tokens.end()) {
        cluster_->start(node);
      }
    }
  } else if (verb == "restart") {
    cluster_->start(to_node(tokens.at(1)), tokens.size() > 2 && tokens[2] == "uncertain");
  } else if (verb == "uninitialize") {
    cluster_->make_uninitialized(to_node(tokens.at(1)), tokens.back() == "keeps-members");
  } else if (verb == "link") {
    cluster_->link_all();
  } else if (verb == "crash") {
    cluster_->crash(to_node(tokens.at(1)), tokens.size() > 3 ? to_number(tokens[3]) : 0);
  } else if (verb == "damage" && (tokens.at(2) == "all" || tokens.at(2) == "cell")) {
    cluster_->damage_cells(to_node(tokens.at(1)), tokens.at(2) == "all" ? "" : tokens.at(3));
  } else if (verb == "damage") {
    cluster_->damage(to_node(tokens.at(1)), LogIndex(to_number(tokens.at(3))), tokens.back() == "forgets");
  } else if (verb == "manual" || verb == "auto") {
    cluster_->set_manual_disk(to_node(tokens.at(1)), verb == "manual");
  } else if (verb == "persist") {
    cluster_->persist(to_node(tokens.at(1)), tokens.size() > 2 ? to_number(tokens[2]) : 0);
  } else {
    return false;
  }
  return true;
}

bool Transcript::do_input(const std::string& verb, const Tokens& tokens) {
  const NodeId node = tokens.size() > 1 ? to_node(tokens[1]) : NodeId();
  if (verb == "fire") {
    TimerKind timer_kind = TimerKind::notice;
    if (tokens.at(2) == "election") {
      timer_kind = TimerKind::election;
    } else if (tokens.at(2) == "heartbeat") {
      timer_kind = TimerKind::heartbeat;
    } else if (tokens.at(2) == "retry") {
      timer_kind = TimerKind::retry;
    }
    cluster_->fire(node, timer_kind);
  } else if (verb == "up") {
    const NodeId other = to_node(tokens.at(2));
    cluster_->step(node, consensus::PeerUp{other, cluster_->incarnation_of(other)});
  } else if (verb == "down") {
    const NodeId other = to_node(tokens.at(2));
    cluster_->step(node, consensus::PeerDown{other, cluster_->incarnation_of(other)});
  } else if (verb == "suspect") {
    cluster_->step(node, consensus::PeerSuspected{to_node(tokens.at(2))});
  } else if (verb == "propose") {
    cluster_->propose(node, Tokens(tokens.begin() + 2, tokens.end()));
  } else if (verb == "propose-for") {
    cluster_->propose(to_node(tokens.at(2)), Tokens(tokens.begin() + 3, tokens.end()), node);
  } else if (verb == "read") {
    for (std::uint64_t i = 0; i < (tokens.size() > 3 ? to_number(tokens[3]) : 1); ++i) {
      cluster_->read(node, tokens.at(2));
    }
  } else if (verb == "transfer") {
    cluster_->step(node, consensus::TransferLeadership{to_node(tokens.at(2))});
  } else if (verb == "reconfigure") {
    cluster_->reconfigure(node, to_membership(tokens, 2));
  } else if (verb == "offer" || verb == "receive" || verb == "sent" || verb == "not-sent") {
    do_snapshot(verb, tokens);
  } else if (verb == "dropped") {
    cluster_->step(node, consensus::SendDropped{to_node(tokens.at(2)), LogIndex(to_number(tokens.at(3))),
                                                LogIndex(to_number(tokens.at(4)))});
  } else if (verb == "snapshot") {
    const LogIndex index(to_number(tokens.at(2)));
    const auto entry = cluster_->written(node).log.find(index);
    const EntryId id = entry == cluster_->written(node).log.end() ? EntryId{index, Term()} : entry->second.id;
    cluster_->step(node, consensus::SnapshotTaken{id, {}});
  } else {
    return false;
  }
  return true;
}

/// Runs "offer", "receive", "sent" or "not-sent": notifies a core of a snapshot event, as src/group does.
void Transcript::do_snapshot(const std::string& verb, const Tokens& tokens) {
  const auto [from, to] = to_link(tokens.at(1));
  const EntryId id = cluster_->snapshot_id(from, LogIndex(to_number(tokens.at(2))));
  if (verb == "offer") {
    (void)cluster_->offer_snapshot(from, to, id);
  } else if (verb == "receive") {
    cluster_->receive_snapshot(from, to, id);
  } else {
    cluster_->step(from, consensus::SnapshotSent{to, verb == "sent", id.index});
  }
}

/// Removes up to `count` packets (all if 0) of a connection from the network.
std::vector<Packet> Transcript::take(const std::string& link, std::uint64_t count) {
  const auto [from, to] = to_link(link);
  std::vector<Packet> taken;
  std::deque<Packet> rest;
  for (Packet& packet : cluster_->network) {
    const bool fits = packet.from == from && packet.to == to && (count == 0 || taken.size() < count);
    (fits ? taken.emplace_back(std::move(packet)) : rest.emplace_back(std::move(packet)));
  }
  cluster_->network = std::move(rest);
  return taken;
}

void Transcript::deliver(std::vector<Packet> packets) {
  for (Packet& packet : packets) {
    cluster_->network.push_back(std::move(packet));
    cluster_->deliver(cluster_->network.size() - 1);
  }
}

bool Transcript::do_network(const std::string& verb, const Tokens& tokens) {
  const std::uint64_t count = tokens.size() > 2 ? to_number(tokens[2]) : 0;
  if (verb == "deliver") {
    deliver(take(tokens.at(1), count));
  } else if (verb == "overtake") {
    cluster_->deliver_urgent();
  } else if (verb == "drop") {
    (void)take(tokens.at(1), count);
  } else if (verb == "repeat") {
    const std::vector<Packet> packets = take(tokens.at(1));
    for (int i = 0; i < 2; ++i) {
      cluster_->network.insert(cluster_->network.end(), packets.begin(), packets.end());
    }
  } else if (verb == "garble") {
    for (Packet& packet : cluster_->network) {
      if (std::pair(packet.from, packet.to) == to_link(tokens.at(1))) {
        packet.message = Buffer::copy_of(std::string(packet.message.view()) + "?");
      }
    }
  } else if (verb == "extend") {
    codec::Writer field;
    if (tokens.size() > 2) {
      codec::write_critical_field(field, 77, 99, {});
    } else {
      codec::write_added_field(field, 77, "unknown");
    }
    const auto extend = [&field](Buffer& bytes) {
      bytes = Buffer::copy_of(std::string(bytes.view()) + std::string(field.view()));
    };
    for (Packet& packet : cluster_->network) {
      if (std::pair(packet.from, packet.to) != to_link(tokens.at(1))) {
        continue;
      }
      if (tokens.size() <= 3) {
        extend(packet.message);
      }
      for (consensus::Entry& entry : packet.entries) {
        if (tokens.size() > 3 && entry.kind == consensus::EntryKind::configuration) {
          extend(entry.payload);
        }
      }
    }
  } else if (verb == "claim") {
    for (Packet& packet : cluster_->network) {
      packet.from = std::pair(packet.from, packet.to) == to_link(tokens.at(1)) ? to_node(tokens.at(2)) : packet.from;
    }
  } else if (verb == "hold") {
    held_[tokens.at(2)] = take(tokens.at(1));
  } else if (verb == "release") {
    deliver(std::exchange(held_[tokens.at(1)], {}));
  } else if (verb == "settle") {
    cluster_->settle();
  } else if (verb == "cut") {
    cluster_->cut_links.insert({to_node(tokens.at(1)), to_node(tokens.at(2))});
    cluster_->cut_links.insert({to_node(tokens.at(2)), to_node(tokens.at(1))});
  } else if (verb == "cut-one") {
    cluster_->cut_links.insert(to_link(tokens.at(1)));
  } else if (verb == "heal") {
    cluster_->cut_links.clear();
  } else {
    return false;
  }
  return true;
}

bool Transcript::do_inspect(const std::string& verb, const Tokens& tokens) {
  if (verb == "status") {
    for (const NodeId node : cluster_->node_ids()) {
      if (tokens.size() == 1 || std::ranges::find(tokens, name_of(node)) != tokens.end()) {
        add_output(cluster_->format_status(node));
      }
    }
  } else if (verb == "network") {
    for (const Packet& packet : cluster_->network) {
      add_output(name_of(packet.from) + " -> " + name_of(packet.to) + ": " +
                 cluster_->protocol().describe_message(packet.message.view()) + ", entries " +
                 std::to_string(packet.entries.size()));
    }
  } else if (verb == "forgive") {
    if (cluster_->violations().empty()) {
      problems_.emplace_back("nothing to forgive");
    }
    cluster_->clear_violations();
  } else if (verb == "timers") {
    cluster_->shows_timers = tokens.at(1) == "on";
  } else {
    return false;
  }
  return true;
}

void Transcript::add_output(std::string line) { output_.push_back(std::move(line)); }

// ---- whole scenarios --------------------------------------------------------------------------------------

bool is_quiet(std::string_view command) { return command.starts_with("quietly "); }

bool is_transcribed(const NodeEvent& event) {
  switch (event.kind) {
    case NodeEvent::Kind::arrived:
    case NodeEvent::Kind::began:
    case NodeEvent::Kind::ended: return false;
    default: return true;
  }
}

Replay replay(const consensus::Protocol& protocol, const std::string& text) {
  Replay result;
  Transcript transcript(protocol);
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("  ")) {
      continue;  // skip the recorded events, which are regenerated below
    }
    result.text += line + "\n";
    if (!line.starts_with("> ")) {
      continue;
    }
    const std::string command = line.substr(2);
    for (const NodeEvent& event : transcript.run(command)) {
      if (is_transcribed(event) && !is_quiet(command)) {
        result.text += "  " + line_of(event) + "\n";
      }
    }
  }
  transcript.end();
  result.problems = transcript.problems();
  result.trace_points = transcript.trace_points();
  return result;
}

}  // namespace quorate::scenarios
