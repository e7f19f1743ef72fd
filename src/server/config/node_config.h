#pragma once
// Makes the configuration of a node's parts from its options. Common to all kinds of nodes. Pure functions.

#include "consensus/contract/protocol.h"
#include "env/posix/data_directory.h"
#include "group/host/host.h"
#include "net/rpc/server.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"
#include "service/service_config.h"

namespace quorate::server {

[[nodiscard]] consensus::CoreConfig core_config_of(const ServeOptions& options, const ClusterIdentity& identity);
/// Settings that the services of all groups share.
[[nodiscard]] service::ServiceConfig service_config_of(const ServeOptions& options, const ClusterIdentity& identity);
[[nodiscard]] rpc::ServerLimits client_limits_of(const ServeOptions& options);
[[nodiscard]] group::HostConfig host_config_of(const ServeOptions& options, const ClusterIdentity& identity,
                                               const consensus::Protocol& protocol,
                                               const peer::ProcessInstance& incarnation);
/// Writes the first line of a node's log, with its identity.
void log_starting(const ServeOptions& options, const ClusterIdentity& identity, const consensus::Protocol& protocol,
                  const env_posix::DataDirectory& directory, EventLog& log);

}  // namespace quorate::server
