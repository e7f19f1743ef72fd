#pragma once
// The settings of a zoo.cfg that say who may connect: TLS, users of SASL, super users.
//
// Blocking; only at start.

#include "server/config/options.h"
#include "zookeeper/config/java_properties.h"

namespace quorate::server {

/// Takes them out of `settings`.
[[nodiscard]] Status apply_zookeeper_security(Properties& settings, ServeOptions& options);

}  // namespace quorate::server
