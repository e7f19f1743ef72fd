#pragma once
// The settings of a zoo.cfg that say who may connect: TLS, users of SASL, super users.
//
// Blocking; only at start.

#include "zookeeper/config/java_properties.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// Takes these settings out of `settings`, and puts them into `options`.
[[nodiscard]] Status apply_zookeeper_security(Properties& settings, const ZookeeperOptions& options);

}  // namespace quorate::zookeeper
