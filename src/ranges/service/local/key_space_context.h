#pragma once
// The objects that the components of a node's key space share. Owned by the key space, on the loop.

#include <cstddef>
#include <cstdint>
#include <utility>

#include "env/timer.h"
#include "node/node.h"
#include "ranges/service/local/key_space_counts.h"
#include "ranges/service/policy/options.h"
#include "service/pending_calls.h"

namespace quorate::ranges {

class KeySpaceExtension;

using service::CallStatus;

struct Context {
  Context(node::Node& the_node, KeySpaceOptions the_options)
      : node(the_node),
        options(std::move(the_options)),
        self(the_node.identity().self),
        incarnation(the_node.incarnation()),
        election_timeout(the_node.options().core.election_timeout),
        request_timeout(the_node.options().service.request_timeout),
        clock(the_node.environment().clock),
        loop(the_node.environment().loop) {}

  [[nodiscard]] Instant now() const { return clock.now(); }
  /// Returns an id that is unique within this incarnation. Like a call's ticket, it can identify a proposal or a read.
  [[nodiscard]] Ticket new_ticket() { return pending_calls.new_id(); }
  /// Options for a table of client calls. They complete by their deadlines, and a graceful stop waits for them.
  [[nodiscard]] service::CallOptions client_call_options(std::size_t max_bytes,
                                                         service::RequestBudget* budget = nullptr) {
    return {.clock = clock,
            .loop = loop,
            .timeout = request_timeout,
            .sweep_interval = sweep_interval(),
            .times_out_early = true,
            .max_calls = node.options().service.max_pending_requests,
            .max_bytes = max_bytes,
            .budget = budget,
            .registry = &pending_calls,
            .delays_stop = true};
  }
  /// Options for a table of admin commands, which poll for their results.
  [[nodiscard]] service::CallOptions admin_command_options() {
    return {.clock = clock,
            .loop = loop,
            .sweep_interval = election_timeout / 100,
            .max_calls = 256,
            .registry = &pending_calls};
  }
  /// The deadlines of clients' calls are checked, and held calls are retried, at this interval.
  [[nodiscard]] Duration sweep_interval() const { return election_timeout / 20; }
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
  service::CallRegistry pending_calls;     ///< the pending calls of all components, and of the KeySpaceExtension
  KeySpaceExtension* extension = nullptr;  ///< may be null
  KeySpaceCounts counts;
  std::uint64_t changes = 0;  ///< counts changes to the view of the cluster; see KeySpace::changes()
  bool is_stopping = false;   ///< a graceful stop has begun: the node is transferring its leaderships
  bool is_closed = false;     ///< the replicas, then the key space, are being destroyed in this loop iteration
};

}  // namespace quorate::ranges
