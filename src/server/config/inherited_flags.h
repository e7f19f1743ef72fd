#pragma once
// Tells etcd's flags from Quorate's own. The former keep etcd's rules for empty values and for --config-file.

#include "server/config/flag.h"

namespace quorate::server {

/// True if etcd 3.7, or an earlier release, has this flag (server/embed/config.go).
[[nodiscard]] bool is_inherited(const Flag& flag);

}  // namespace quorate::server
