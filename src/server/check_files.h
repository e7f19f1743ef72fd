#pragma once
// For `serve --check`: reads the files that every server needs at its start, and creates none. Blocking.

#include "base/result.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::server {

/// Fails if a certificate, key, CA or revocation list of the client or peer URLs is unusable, or if a log or a
/// directory of the member could not be created. Warns of client URLs that ignore the TLS settings. Opens no port.
[[nodiscard]] Status check_files(const ServerOptions& options, EventLog& log);

}  // namespace quorate::server
