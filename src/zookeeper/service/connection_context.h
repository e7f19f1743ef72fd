#pragma once
// The objects shared by all connections of a node. The service owns them, and they outlive its connections.

#include "zookeeper/service/audit/write_auditor.h"
#include "zookeeper/service/client_writes.h"
#include "zookeeper/service/config_node.h"
#include "zookeeper/service/connection_table.h"
#include "zookeeper/service/missed_events.h"
#include "zookeeper/service/read_scheduler.h"
#include "zookeeper/service/reconfiguration.h"
#include "zookeeper/service/replicated_tree.h"
#include "zookeeper/service/session_renewal_timer.h"
#include "zookeeper/service/watch_removal.h"
#include "zookeeper/service/watch_table.h"

namespace quorate::zookeeper {

struct ConnectionContext {
  ReplicatedTree& tree;
  ConnectionTable& table;
  ClientWrites& writes;
  ReadScheduler& reads;
  SessionRenewalTimer& renewals;
  WatchTable& watches;
  WatchRemoval& watch_removal;
  ConfigNode& config_node;
  Reconfiguration& reconfiguration;
  RefusedRestores& refused_restores;
  WriteAuditor* auditor;  ///< null if the audit log is disabled
};

}  // namespace quorate::zookeeper
