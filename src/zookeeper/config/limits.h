#pragma once
// The limits in a zoo.cfg that protect a server from its clients.
//
// Blocking functions; only at start.

#include "base/result.h"
#include "zookeeper/config/java_properties.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// Takes the settings out, and puts them into `options`, which must have the servers already.
[[nodiscard]] Status apply_zookeeper_limits(Properties& settings, const ZookeeperOptions& options);

}  // namespace quorate::zookeeper
