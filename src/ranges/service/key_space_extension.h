#pragma once
// The interface for a layer that is built on a key space, such as transactions. Besides submitting requests, such a
// layer gets access to the range table's group, and is notified of replica events.
//
// It lives as long as its key space, on the loop. Its call tables must be registered in Context::pending_calls, so that
// the key space abandons their calls, waits for them, and shuts them down.

#include "ranges/service/local/local_ranges.h"
#include "ranges/service/range_table_service.h"

namespace quorate::ranges {

class KeySpaceExtension {
 public:
  virtual ~KeySpaceExtension() = default;
  /// Receives the requests that KeySpace::route() has delivered to this node, and passes them on to KeySpace::submit().
  virtual Ticket submit(Request request, Instant deadline, ReplyCallback to) = 0;
  /// Receives the bytes of an ExtensionMessage that the extension on node `from` has sent.
  virtual void on_message(NodeId from, const Buffer& message) = 0;
  /// Called once this node has registered in the range table, and has applied all table entries from before it started.
  virtual void on_registered() = 0;
  /// Called when the range table has a new leader or TransactionState, with a replica or state machine on the stack.
  virtual void on_range_table_changed() = 0;
  /// Called when this node has proposed a write to a range that it leads.
  virtual void on_proposed(const LocalRange& range) = 0;
  /// A replica has a new leader or descriptor, or is being removed. Called from inside a replica or a state machine.
  virtual void on_range_changed(const LocalRange& range) = 0;
};

/// The components of a key space that its extension may use.
struct ExtensionContext {
  Context& context;
  RangeTableService& range_table;
  const LocalRanges& ranges;
};

}  // namespace quorate::ranges
