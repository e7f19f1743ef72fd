#pragma once
// Hundreds of clients with large messages flood one node. Some are slow, and some have stalled. Data and watches
// compete with them for memory. The memory plan, the accounts and the admission are the server's, with its defaults.
//
// Invariants:
//   CM-1. Data and clients stay within the pool of the memory plan. They may exceed it by what data and watches gain
//         during the flood, because an admitted message is not taken back (docs/internals/design/overload.md).
//   CM-2. Requests and responses stay within what the watches leave of the clients' limit.
//   CM-3. Each request of a client that reads ends, by its response or with its connection. Nothing is held afterwards.
//   CM-4. A modest client that reads at once is not disconnected.
// It has its own virtual time, and no cluster: slow clients need minutes.

#include <string>

#include "simulator/world/random.h"

namespace quorate::sim {

/// Returns the first violation, or an empty text.
[[nodiscard]] std::string run_slow_clients(Random random);

}  // namespace quorate::sim
