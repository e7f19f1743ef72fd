#pragma once
// One event at a node, as text, with everything that is needed to draw it in a sequence diagram.
//
// All kinds of scenario use these events: transcripts print line_of(), and sequence_diagram.h draws them. A value type.

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "consensus/contract/effect.h"

namespace quorate::scenarios {

struct NodeEvent {
  enum class Kind : std::uint8_t {
    sent,         ///< `node` sends `other` a message
    lost,         ///< `node` sends `other` a message that never arrives
    arrived,      ///< `node` receives a message from `other`
    missed,       ///< a message from `other` arrives while `node` is down
    wrote,        ///< `node` issues a write to its disk
    durable,      ///< a write of `node` has become durable
    role,         ///< `node` changes its role to `role`; the text is the reason
    trace_point,  ///< `node` passed a trace point of the protocol
    began,        ///< an incarnation of `node` started; the text is the content of its disk
    ended,        ///< an incarnation of `node` ended; the text is what its disk keeps
    said,         ///< any other output about `node`, or about the whole cluster if `node` is none
  };
  Kind kind = Kind::said;
  NodeId node;
  NodeId other;
  consensus::Role role = consensus::Role::follower;
  std::string text;  ///< describes the event, without naming `node` or `other`
};

[[nodiscard]] std::string name_of(NodeId node);

/// Formats the event as one line without a newline, such as "n1 -> n2: vote granted in term 2" or "n2 writes: term 2
/// vote n1".
[[nodiscard]] std::string line_of(const NodeEvent& event);

}  // namespace quorate::scenarios
