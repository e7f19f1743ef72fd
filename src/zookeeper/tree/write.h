#pragma once
// Applies client writes to the tree, with ZooKeeper's checks in ZooKeeper's order (PrepRequestProcessor).
//
// Pure functions of the tree, the request and the caller.

#include <cstdint>

#include "base/bytes.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/jute.h"
#include "zookeeper/tree/protocol.h"
#include "zookeeper/tree/tree.h"

namespace quorate::zookeeper::tree {

/// Settings that affect a write's outcome. All replicas use the leader's values.
struct WriteRules {
  bool allows_ttl = true;
  bool enforces_quota = false;
  Cost budget = kUnlimitedCost;  ///< a multi or a recursive deletion that exceeds it fails with `bad_arguments`
};

struct WriteContext {
  const Caller& caller;
  std::int64_t session = 0;
  WriteRules rules;
  Stamp stamp;
  bool wants_result = true;  ///< false: no client on this node needs the reply body
};

/// Applies one write. `body`: the client's request after its header. A write that fails changes nothing. `result` must
/// be empty; it receives the encoded response without its header, and stays empty on error.
[[nodiscard]] ErrorCode apply_write(Tree& tree, Operation operation, ByteView body, const WriteContext& context,
                                    JuteWriter& result);

/// True if the request has an ACL with a malformed name, or one that is too expensive to apply. Call it before the
/// request is logged: apply_write() cannot reject such an ACL, because all Quorate versions must apply an entry alike.
[[nodiscard]] bool has_invalid_acl(Operation operation, ByteView body, const Caller& caller);

enum class Growth : std::uint8_t {
  none,     ///< the write only deletes, empties or checks znodes
  rewrite,  ///< the write stores data, but no more than it replaces or deletes
  adds,
};

/// The effect of the write on the size of `tree`. This is an estimate for admission: earlier writes may be in flight.
[[nodiscard]] Growth growth_of(const Tree& tree, Operation operation, ByteView body, const Caller& caller);

}  // namespace quorate::zookeeper::tree
