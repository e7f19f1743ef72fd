#pragma once
// The limits in a zoo.cfg that protect a server from its clients.
//
// Blocking functions; only at start.

#include "base/result.h"
#include "server/config/options.h"
#include "zookeeper/config/java_properties.h"

namespace quorate::server {

/// Takes the settings out, and puts them into `options`, which must have the servers already.
[[nodiscard]] Status apply_zookeeper_limits(Properties& settings, ServeOptions& options);

}  // namespace quorate::server
