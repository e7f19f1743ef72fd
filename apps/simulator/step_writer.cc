#include "step_writer.h"

#include <string_view>
#include <utility>
#include <vector>

#include "consensus/contract/membership_codec.h"
#include "simulator/scenarios/describe.h"

namespace quorate {
namespace {

constexpr std::size_t kShownEntries = 40;  // matches the number of log entries that logs.js displays

std::string digits(std::uint64_t value) { return std::to_string(value); }

/// Milliseconds with one decimal.
std::string milliseconds_of(Duration time) {
  const auto tenths = static_cast<std::uint64_t>(time.count() / 100'000);
  return digits(tenths / 10) + "." + digits(tenths % 10);
}

std::string_view kind_name(scenarios::NodeEvent::Kind kind) {
  using Kind = scenarios::NodeEvent::Kind;
  switch (kind) {
    case Kind::sent: return "sent";
    case Kind::lost: return "lost";
    case Kind::arrived: return "arrived";
    case Kind::missed: return "missed";
    case Kind::wrote: return "wrote";
    case Kind::durable: return "durable";
    case Kind::role: return "role";
    case Kind::trace_point: return "trace";
    case Kind::began: return "began";
    case Kind::ended: return "ended";
    case Kind::said: break;
  }
  return "said";
}

std::string to_json(const scenarios::NodeEvent& one) {
  json::Object object;
  object.text("kind", kind_name(one.kind));
  if (!one.node.is_none()) {
    object.number("node", one.node.value());
  }
  if (!one.other.is_none()) {
    object.number("other", one.other.value());
  }
  if (one.kind == scenarios::NodeEvent::Kind::role) {
    object.text("role", consensus::name_of(one.role));
  }
  return object.text("text", one.text).done();
}

/// Describes a log entry's content: the command, "no-op", or a membership such as "{n1 n2} learners {n3}".
std::string content_of(const consensus::Entry& entry) {
  if (entry.kind == consensus::EntryKind::configuration) {
    if (const auto configuration = consensus::decode_configuration(entry.payload.view())) {
      return scenarios::format_membership(configuration->membership);
    }
  }
  const std::string words = scenarios::to_text(entry);
  return words.substr(words.find(' ') + 1);
}

/// Empty if the command is no assignment.
std::string_view assignment_sign_in(std::string_view command) {
  if (command.contains("<-")) {
    return "<-";
  }
  return command.contains('=') ? "=" : "";
}

/// The state produced by a node's committed commands. "x=1" and "x<-1" set x; any other command sets the key "".
std::string values_json(const scenarios::Cluster& cluster, NodeId node, LogIndex commit) {
  const auto& log = cluster.written(node).log;
  std::map<std::string_view, std::string_view> values;
  for (const auto& [index, committed] : cluster.committed()) {
    // Prefer the node's own entry, which may differ from the committed one under a protocol without consensus. Fall
    // back to the committed entry if a snapshot has replaced that part of the log.
    const consensus::Entry& entry = log.contains(index) ? log.at(index) : committed;
    if (index <= commit && entry.kind == consensus::EntryKind::command) {
      const std::string_view command = entry.payload.view();
      const std::string_view sign = assignment_sign_in(command);
      const std::size_t at = command.find(sign);
      values[command.substr(0, at)] = command.substr(at + sign.size());
    }
  }
  json::Object object;
  for (const auto& [key, value] : values) {
    object.text(key, value);
  }
  return object.done();
}

/// Encodes a node's in-memory or on-disk state as JSON.
std::string to_json(const scenarios::Disk& disk, const consensus::Protocol& protocol) {
  json::Object object;
  object.text("state", protocol.describe_state(disk.state.view()));
  if (!protocol.keeps_log()) {
    std::vector<std::string> cells;
    for (const auto& [name, blob] : disk.cells) {
      cells.push_back(json::texts({name, protocol.describe_cell(name, blob.view())}));
    }
    return object.add("cells", json::list(cells)).done();
  }
  auto entry = disk.log.end();
  for (std::size_t i = 0; i < kShownEntries && entry != disk.log.begin(); ++i) {
    --entry;
  }
  // Append all entries to one string for speed: formatting the log is most of the cost of writing a step.
  std::string log;
  for (; entry != disk.log.end(); ++entry) {
    log += log.empty() ? "[" : ",[";
    log += digits(entry->first.value());
    log += ",\"";
    log += scenarios::to_text(entry->second.id.term);
    log += "\",";
    log += json::text(content_of(entry->second));
    log += "]";
  }
  return object.number("base", disk.discarded.index.value()).add("log", "[" + log + "]").done();
}

std::string links_json(const play::Playground::Links& links) {
  std::vector<std::string> pairs;
  for (const auto& [from, to] : links) {
    pairs.push_back("[" + digits(from.value()) + "," + digits(to.value()) + "]");
  }
  return json::list(pairs);
}

}  // namespace

std::string StepWriter::describe(std::uint64_t number_of_step) {
  const play::Step& step = playground_.last_step();
  const scenarios::Cluster& cluster = playground_.cluster();
  json::Object object;
  object.number("step", number_of_step).add("at", milliseconds_of(step.at)).text("cause", step.cause);
  object.add("nodeEvents", json::list(step.node_events, [](const auto& one) { return to_json(one); }));
  if (!step.comment.empty()) {
    object.text("comment", step.comment);
  }
  add_if_new(object, "free", json::boolean(playground_.is_free()));
  add_if_new(object, "cut", links_json(cluster.cut_links));
  add_if_new(object, "slow", links_json(playground_.slow_links()));
  add_if_new(object, "count", digits(cluster.node_ids().size()));
  json::Object nodes;
  for (const NodeId node : cluster.node_ids()) {
    add_node(nodes, node);
  }
  object.add("nodes", nodes.done());
  add_flights(object);
  return object.done();
}

bool StepWriter::add_if_new(json::Object& object, const std::string& name, std::string value,
                            const std::string& place) {
  std::string& last = last_[place + name];
  if (last == value) {
    return false;
  }
  object.add(name, value);
  last = std::move(value);
  return true;
}

/// Adds the node's state if it has changed since the previous step. Its memory and disk contents make up most of the
/// JSON, so each is omitted if unchanged.
void StepWriter::add_node(json::Object& nodes, NodeId node) {
  const scenarios::Cluster& cluster = playground_.cluster();
  const std::string name = digits(node.value());
  json::Object object;
  object.flag("up", cluster.is_alive(node)).flag("hangs", playground_.hangs(node));
  if (playground_.is_removed(node)) {
    object.flag("removed", true);
  }
  if (cluster.is_alive(node)) {
    const consensus::CoreStatus status = cluster.core(node).status();
    object.text("role", consensus::name_of(status.role))
        .text("term", scenarios::to_text(status.term))
        .number("leader", status.leader.value())
        .number("commit", status.commit.value())
        .flag("voter", status.membership.is_voter(node));
    if (const auto timer = playground_.election_timer(node); playground_.is_free() && timer.due > Duration()) {
      object.add("timer", "[" + milliseconds_of(timer.set) + "," + milliseconds_of(timer.due) + "]");
    }
    const bool has_written = add_if_new(object, "memory", to_json(cluster.written(node), cluster.protocol()), name);
    if (std::exchange(commits_[node], status.commit) != status.commit || has_written) {
      object.add("values", values_json(cluster, node, status.commit));
    }
  } else {
    last_.erase(name + "memory");
  }
  add_if_new(object, "disk", to_json(cluster.durable(node), cluster.protocol()), name);
  add_if_new(nodes, name, object.done());
}

void StepWriter::add_flights(json::Object& object) {
  std::vector<std::string> sent;
  std::vector<std::string> gone;
  for (const auto& [id, flight] : playground_.flights()) {
    if (flights_.insert(id).second) {
      sent.push_back("[" + digits(id) + "," + digits(flight.from.value()) + "," + digits(flight.to.value()) + "," +
                     milliseconds_of(flight.sent) + "," + milliseconds_of(flight.due) + "," + json::text(flight.text) +
                     "]");
    }
  }
  std::erase_if(flights_, [&](std::uint64_t id) {
    const bool is_gone = !playground_.flights().contains(id);
    if (is_gone) {
      gone.push_back(digits(id));
    }
    return is_gone;
  });
  object.add("sent", json::list(sent)).add("gone", json::list(gone));
}

}  // namespace quorate
