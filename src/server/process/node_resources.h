#pragma once
// The resources that a node acquires first: its event loop, data directory and files.

#include <memory>
#include <optional>

#include "consensus/contract/protocol.h"
#include "env/posix/data_directory.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "net/peer/process_instance.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"
#include "server/members/identity.h"

namespace quorate::server {

/// The operating system resources of a node. The fields are in the order in which they must be constructed.
struct NodeResources {
  std::unique_ptr<posix::EventLoop> loop;
  std::optional<posix::DataDirectory> directory;
  posix::Descriptor log_lock;  ///< open if the WAL is in a separate directory
  std::unique_ptr<posix::PosixFiles> files;
  peer::ProcessInstance instance;  ///< identifies this run of the process
};

/// Opens and locks the data directory, which determines the cluster's id in `identity`. Logs the node's identity.
[[nodiscard]] Result<NodeResources> open_node_resources(const MemberOptions& options, ClusterIdentity& identity,
                                                        const consensus::Protocol& protocol, EventLog& log);

}  // namespace quorate::server
