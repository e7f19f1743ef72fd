#pragma once
// Executes clients' writes on the tree, with ZooKeeper's checks in ZooKeeper's order (PrepRequestProcessor).
//
// Pure functions of the tree, the request and the caller.

#include <cstdint>

#include "base/bytes.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::tree {

/// The decisions of the leader for all replicas.
struct WriteRules {
  bool allows_ttl = true;
  bool enforces_quota = false;
};

struct WriteContext {
  const Caller& caller;
  std::int64_t session = 0;
  WriteRules rules;
  Stamp stamp;
  bool wants_result = true;  ///< false: nobody waits here for the body
};

/// `body`: the client's request after its header. A write that fails changes nothing. `result` must be empty. It gets
/// the answer as on the wire, after the header, and stays empty if there is an error.
[[nodiscard]] ErrorCode apply_write(Tree& tree, Operation operation, ByteView body, const WriteContext& context,
                                      JuteWriter& result);

/// True if the request has an access list with a malformed name, or one that would take each replica too long. Call it
/// before the request is logged. apply_write() accepts such lists, because members of all versions must get the same
/// result.
[[nodiscard]] bool has_invalid_acl(Operation operation, ByteView body, const Caller& caller);

}  // namespace quorate::zookeeper::tree
