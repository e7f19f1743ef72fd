#include "simulator/scenarios/node_event.h"

namespace quorate::scenarios {

std::string name_of(NodeId node) { return "n" + std::to_string(node.value()); }

std::string line_of(const NodeEvent& event) {
  switch (event.kind) {
    case NodeEvent::Kind::sent:
    case NodeEvent::Kind::lost: return name_of(event.node) + " -> " + name_of(event.other) + ": " + event.text;
    case NodeEvent::Kind::arrived:
      return name_of(event.node) + " gets from " + name_of(event.other) + ": " + event.text;
    case NodeEvent::Kind::trace_point: return name_of(event.node) + "   " + event.text;
    default: return event.node.is_none() ? event.text : name_of(event.node) + " " + event.text;
  }
}

}  // namespace quorate::scenarios
