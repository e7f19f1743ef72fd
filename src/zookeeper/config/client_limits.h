#pragma once
// The limits in a zoo.cfg that protect a server from its clients.
//
// Blocking; used only at startup.

#include "base/result.h"
#include "zookeeper/config/setting_parsers.h"
#include "zookeeper/config/settings.h"

namespace quorate::zookeeper {

/// Moves the limits from `settings` into `options`. The server list in `options` must already be set.
[[nodiscard]] Status apply_zookeeper_limits(PendingSettings& settings, const ZookeeperOptions& options);

}  // namespace quorate::zookeeper
