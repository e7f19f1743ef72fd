#pragma once
// The objects that the parts of a node's key space share. Owned by the key space, on the loop.

#include <cstdint>
#include <utility>

#include "env/timer.h"
#include "node/node.h"
#include "ranges/service/key_space.h"

namespace quorate::ranges {

struct Context {
  Context(node::Node& the_node, KeySpaceOptions the_options)
      : node(the_node),
        options(std::move(the_options)),
        self(the_node.identity().self),
        incarnation(the_node.options().host.mesh.instance.incarnation),
        election_timeout(the_node.options().core.election_timeout),
        request_timeout(the_node.options().service.request_timeout),
        clock(the_node.environment().clock),
        loop(the_node.environment().loop) {}

  [[nodiscard]] Instant now() const { return clock.now(); }
  /// Also the id of a proposal or read. No number is used twice in an incarnation, also if a replica returns.
  [[nodiscard]] Ticket new_ticket() { return ++last_ticket; }
  void trace(std::string_view name, RangeId range, std::uint64_t more = 0) const {
    node.environment().traces.trace({name, range.value(), more});
  }

  node::Node& node;
  const KeySpaceOptions options;
  const NodeId self;
  const Incarnation incarnation;
  const Duration election_timeout;
  const Duration request_timeout;
  const env::Clock& clock;
  env::Loop& loop;
  Extension* extension = nullptr;  ///< may be null
  KeySpaceCounts counts;
  std::uint64_t changes = 0;  ///< see KeySpace::changes()
  Ticket last_ticket = 0;
  bool is_stopping = false;  ///< the node gives its leaderships away
  bool is_closed = false;    ///< the replicas are being destroyed, and the key space follows in this loop iteration
};

}  // namespace quorate::ranges
