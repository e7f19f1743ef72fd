#include "simulator/scenarios/sequence_diagram.h"

#include <algorithm>
#include <utility>

namespace quorate::scenarios {

namespace {

constexpr std::size_t kLaneWidth = 6;

char mark_of(consensus::Role role) {
  switch (role) {
    case consensus::Role::follower: return '|';
    case consensus::Role::pre_candidate: return '?';
    case consensus::Role::candidate: return '!';
    case consensus::Role::leader: return '#';
    case consensus::Role::learner: return ':';
  }
  return ' ';
}

}  // namespace

SequenceDiagram::SequenceDiagram(std::vector<NodeId> nodes, Print print)
    : nodes_(std::move(nodes)), print_(std::move(print)) {}

void SequenceDiagram::draw_header() {
  flush();
  std::string line;
  for (const NodeId node : nodes_) {
    std::string name = name_of(node);
    name.resize(kLaneWidth, ' ');
    line += name;
  }
  line.erase(line.find_last_not_of(' ') + 1);
  print_(line);
}

void SequenceDiagram::draw_legend() {
  flush();
  print_("lanes: | follower, ? pre-candidate, ! candidate, # leader, : learner; empty: down");
  print_("marks: o---> a message arrives, o--x a message is lost, * something happens at the node");
}

void SequenceDiagram::note(const NodeEvent& event) {
  switch (event.kind) {
    case NodeEvent::Kind::began: marks_[event.node] = mark_of(consensus::Role::follower); break;
    case NodeEvent::Kind::ended: marks_.erase(event.node); break;
    case NodeEvent::Kind::role: marks_[event.node] = mark_of(event.role); break;
    default: break;
  }
}

void SequenceDiagram::draw(const NodeEvent& event, std::string_view when) {
  using Kind = NodeEvent::Kind;
  const auto& sends = waiting_.sends;
  const bool joins = !sends.empty() && event.kind == Kind::sent && sends.front().node == event.node &&
                     sends.front().text == event.text && waiting_.when == when;
  if (!joins) {
    flush();
  }
  note(event);
  if (event.kind == Kind::sent) {
    waiting_.sends.push_back(event);
    waiting_.when = when;
    return;
  }
  std::string drawn;
  switch (event.kind) {
    case Kind::lost: drawn = arrow(event.node, event.other, false); break;
    case Kind::missed: drawn = arrow(event.other, event.node, false); break;
    case Kind::arrived: drawn = arrow(event.other, event.node, true); break;
    case Kind::trace_point: drawn = lanes(); break;
    case Kind::role: drawn = marked(event.node, mark_of(event.role)); break;
    default: drawn = marked(event.node, '*');
  }
  print_(std::string(when) + drawn + line_of(event));
}

void SequenceDiagram::flush() {
  const std::vector<NodeEvent> sends = std::exchange(waiting_.sends, {});
  if (sends.empty()) {
    return;
  }
  std::string to;
  for (const NodeEvent& send : sends) {
    to += (to.empty() ? "" : " ") + name_of(send.other);
  }
  print_(waiting_.when + marked(sends.front().node, 'o') + name_of(sends.front().node) + " -> " + to + ": " +
         sends.front().text);
}

void SequenceDiagram::say(std::string_view text) {
  flush();
  print_(text);
}

std::string SequenceDiagram::lanes() const {
  std::string line(nodes_.size() * kLaneWidth, ' ');
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (const auto mark = marks_.find(nodes_[i]); mark != marks_.end()) {
      line[i * kLaneWidth] = mark->second;
    }
  }
  return line;
}

std::size_t SequenceDiagram::column_of(NodeId node) const {
  const auto at = std::ranges::find(nodes_, node);
  return static_cast<std::size_t>(at - nodes_.begin()) * kLaneWidth;
}

std::string SequenceDiagram::marked(NodeId node, char mark) const {
  std::string line = lanes();
  if (const std::size_t column = column_of(node); column < line.size()) {
    line[column] = mark;
  }
  return line;
}

std::string SequenceDiagram::arrow(NodeId from, NodeId to, bool arrives) const {
  std::string line = lanes();
  const std::size_t begin = column_of(from);
  const std::size_t end = column_of(to);
  if (begin >= line.size() || end >= line.size()) {
    return line;
  }
  for (std::size_t i = std::min(begin, end) + 1; i < std::max(begin, end); ++i) {
    line[i] = line[i] == ' ' ? '-' : '+';
  }
  line[begin] = 'o';
  if (!arrives) {
    line[end] = 'x';
  } else if (begin < end) {
    line[end] = '>';
  } else {
    line[end] = '<';
  }
  return line;
}

}  // namespace quorate::scenarios
