#pragma once
// Derives the settings of a node and its ports from the server options. Pure functions.

#include "net/rpc/server.h"
#include "node/node.h"
#include "server/config/options.h"

namespace quorate::server {

/// Builds the node's options, except for the identity, protocol and process instance, which come from the data
/// directory and the other members.
[[nodiscard]] node::NodeOptions node_options_of(const ServerOptions& server);
[[nodiscard]] rpc::ServerLimits client_limits_of(const ClientOptions& options);

}  // namespace quorate::server
