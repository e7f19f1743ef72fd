#pragma once
// Derives the settings of a node and its ports from the server options. Pure functions.

#include "net/rpc/server.h"
#include "node/node.h"
#include "server/config/options.h"

namespace quorate::server {

/// Builds the node's options, except for the identity, protocol and process instance, which come from the data
/// directory and the other members.
[[nodiscard]] node::NodeOptions node_options_of(const ServerOptions& server);
/// How an operator makes this member's data the cluster's, when a rollback or a fork has left it without a leader.
[[nodiscard]] std::string advice_to_continue(const MemberOptions& member, const quorum::PhaseSizes& sizes);
[[nodiscard]] rpc::ServerLimits client_limits_of(const ClientOptions& options);

}  // namespace quorate::server
