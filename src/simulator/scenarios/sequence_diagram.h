#pragma once
// Draws events as a sequence diagram with one lane per node. Time runs downward, and the text is on the right:
//
//   n1    n2    n3
//   #     |     |     n1 -> n2 n3: append in term 1 after 1@1, commit 1: 2@1 x<-1
//   o----->     |     n2 gets from n1: append in term 1 after 1@1, commit 1: 2@1 x<-1
//         *     |     n2 writes: 2@1 x<-1
//
// Invariants:
//   1. A lane shows the role that its node has at that line. A node that is down has no mark.
//   2. A message that is sent to several nodes at once is one line.
//   3. Lines are printed in event order. Call flush() to get the last one.
// Owned by the caller. `print` gets each line without a newline.

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "simulator/scenarios/node_event.h"

namespace quorate::scenarios {

class SequenceDiagram {
 public:
  using Print = std::function<void(std::string_view line)>;

  SequenceDiagram(std::vector<NodeId> nodes, Print print);

  /// Prints the names of the nodes above their lanes.
  void draw_header();
  /// Explains the marks in the lanes.
  void draw_legend();
  /// Draws one event. `when`, a timestamp, is printed before the lanes and must have the same width in every call.
  void draw(const NodeEvent& event, std::string_view when = {});
  /// Records that a node started, ended or changed its role, without printing a line.
  void note(const NodeEvent& event);
  /// Prints a line without lanes, such as a command of the scenario.
  void say(std::string_view text);
  void flush();

 private:
  [[nodiscard]] std::string lanes() const;
  [[nodiscard]] std::size_t column_of(NodeId node) const;
  [[nodiscard]] std::string arrow(NodeId from, NodeId to, bool arrives) const;
  [[nodiscard]] std::string marked(NodeId node, char mark) const;

  std::vector<NodeId> nodes_;
  std::map<NodeId, char> marks_;  ///< the symbol for each node's role; absent while the node is down
  Print print_;
  struct {
    std::vector<NodeEvent> sends;  ///< pending sends that differ only in the receiver
    std::string when;
  } waiting_;
};

}  // namespace quorate::scenarios
