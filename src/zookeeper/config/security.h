#pragma once
// The settings of a zoo.cfg that control access: TLS, SASL users and super users.
//
// Blocking; used only at startup.

#include "zookeeper/config/setting_parsers.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// Removes the TLS, SASL and super user settings from `settings`, and applies them to `options`.
[[nodiscard]] Status apply_zookeeper_security(PendingSettings& settings, const ZookeeperOptions& options);
/// The part of that function that needs no ports: superusers, SASL, and whether clients must log in.
[[nodiscard]] Status apply_zookeeper_authentication(PendingSettings& settings, const ZookeeperOptions& options);

}  // namespace quorate::zookeeper
