#pragma once
// The settings of a zoo.cfg that control access: TLS, SASL users and super users.
//
// Blocking; used only at startup.

#include "zookeeper/config/java_properties.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// Removes the TLS, SASL and super user settings from `settings`, and applies them to `options`.
[[nodiscard]] Status apply_zookeeper_security(Properties& settings, const ZookeeperOptions& options);

}  // namespace quorate::zookeeper
