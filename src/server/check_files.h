#pragma once
// For `serve --check`: reads the files that every server needs at its start, and creates none. Blocking.

#include "base/result.h"
#include "server/config/options.h"

namespace quorate::server {

/// Fails if a certificate, key, CA or revocation list of the client or peer URLs is unusable, or if a log or a
/// directory of the member could not be created. Opens no port.
[[nodiscard]] Status check_files(const ServerOptions& options);

}  // namespace quorate::server
