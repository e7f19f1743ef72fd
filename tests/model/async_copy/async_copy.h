#pragma once
// Asynchronous replication, the default of most databases. A primary acknowledges a write that its own disk has, and
// copies it later. When it stops sending, another node takes over.
// docs/start/course.md#asynchronous-replication shows what this loses. Real clusters cannot run it.

#include "consensus/contract/protocol.h"

namespace quorate::async_copy {
[[nodiscard]] const consensus::Protocol& protocol();
}  // namespace quorate::async_copy
