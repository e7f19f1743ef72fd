#pragma once
// Migrates the data directory of an earlier release before the node starts (src/migration). Blocking.

#include <span>

#include "base/result.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/product.h"

namespace quorate::server {

/// Does nothing unless migration::look() finds an old directory. Otherwise waits, without a time limit, until a
/// majority of the voters runs a supported release, and then migrates it. With --force-new-cluster it waits for nobody.
/// Fails with ErrorCode::invalid, and changes nothing, if a member runs an unsupported release, or is held at one.
///
/// Call it after Product::prepare(), which may replace the directory. The peer port is free again when it returns.
[[nodiscard]] Status migrate_old_data(const ServerOptions& options, std::span<Product* const> products, EventLog& log);

}  // namespace quorate::server
