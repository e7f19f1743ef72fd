#pragma once
// Makes the settings of a node and its ports from the options of the server. Pure functions.

#include "net/rpc/server.h"
#include "node/node.h"
#include "server/config/options.h"

namespace quorate::server {

/// Leaves out identity, protocol and process instance. The data directory and the other members decide those.
[[nodiscard]] node::NodeOptions node_options_of(const ServerOptions& server);
[[nodiscard]] rpc::ServerLimits client_limits_of(const ClientOptions& options);

}  // namespace quorate::server
