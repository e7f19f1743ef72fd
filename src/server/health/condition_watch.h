#pragma once
// Checks the running node once a second, and logs what an operator must know (conditions.h). The node's history gets it
// too, with measurements.
//
// With several groups it checks only the first. Owned by the node, on the loop; it exists from "ready" until the node
// stops.

#include <functional>
#include <string>
#include <vector>

#include "env/clock.h"
#include "env/loop.h"
#include "env/posix/files.h"
#include "etcd/store/store.h"
#include "group/host/host.h"
#include "node/history/node_history.h"
#include "server/config/options.h"
#include "server/health/condition_report.h"
#include "server/health/conditions.h"
#include "server/logging/event_log.h"

namespace quorate::server {

class ConditionWatch {
 public:
  struct Subject {
    group::Host& host;
    env_posix::PosixFiles& files;
    history::NodeHistory& history;
    std::string data_dir;
    NodeId self;
    quorum::PhaseSizes quorum_sizes;
    Duration election_timeout;
    bool has_leaders = true;                         ///< false for protocols without a leader
    std::function<std::vector<kv::Alarm>()> alarms;  ///< may be empty
    NameOf name_of;
  };

  ConditionWatch(Subject subject, env::Loop& loop, const env::Clock& clock, EventLog& log);
  ~ConditionWatch();
  ConditionWatch(const ConditionWatch&) = delete;
  ConditionWatch& operator=(const ConditionWatch&) = delete;

  /// One line for each reported condition that continues and cannot be seen from outside: disk, clocks, slow members.
  [[nodiscard]] std::vector<std::string> warnings() const;

 private:
  void look(std::uint64_t);
  [[nodiscard]] NodeFacts gather() const;
  void measure();

  const Subject subject_;
  env::Loop& loop_;
  const env::Clock& clock_;
  EventLog& log_;
  Conditions conditions_;
  NodeFacts facts_;
  env::TimerId timer_ = 0;
};

struct DiskSpace {
  std::uint64_t free_bytes = 0;
  std::uint64_t total_bytes = 0;  ///< 0: unknown
};
/// The space that this process may still use on the file system of the data or of the log, whichever has less. Local
/// file systems answer from memory, so this does not block the loop.
[[nodiscard]] DiskSpace disk_space_of(const std::string& data_dir);

}  // namespace quorate::server
