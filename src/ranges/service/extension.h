#pragma once
// A layer above a key space that needs more than its requests: the directory's group, and the events of the replicas.
//
// It lives as long as its key space, on the loop. Its tables of calls belong in Context::pending_calls: then the key
// space abandons their calls, waits for them, and shuts them down.

#include "ranges/service/range_table_service.h"
#include "ranges/service/local_ranges.h"

namespace quorate::ranges {

class Extension {
 public:
  virtual ~Extension() = default;
  /// Gets the requests that KeySpace::route() has brought to this node, and passes them on to KeySpace::submit().
  virtual Ticket submit(Request request, Instant deadline, ReplyCallback to) = 0;
  /// See ExtensionMessage.
  virtual void on_message(NodeId from, const Buffer& message) = 0;
  /// This node is in the directory, and has executed all of the directory's entries from before its start.
  virtual void on_registered() = 0;
  /// The directory has a new leader, or a new TransactionState. Called from inside a replica or a machine.
  virtual void on_range_table_changed() = 0;
  /// A replica has a new leader or descriptor, or is being removed. Called from inside a replica or a machine.
  virtual void on_range_changed(const LocalRange& range) = 0;
};

/// The parts of a key space that its extension may use.
struct ExtensionContext {
  Context& context;
  RangeTableService& range_table;
  const LocalRanges& ranges;
};

}  // namespace quorate::ranges
