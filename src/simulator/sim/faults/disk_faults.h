#pragma once
// Injects disk faults other than power loss: write errors, a full disk, and corruption of synced log or record data
// (F-D4 to F-D9 in docs/internals/scenarios.md).
//
// Invariants:
//   1. A server stops itself only if its disk has failed a write or damaged data.
//   2. A server reports lost data only if its disk was damaged.
//   3. A server is damaged only while the others are intact, and can elect leaders and commit without it. So every
//      committed entry has a good copy.
//   4. A server does not start on a dead disk, and reports an unreadable end of its log as damage.
// Owned by the fault injector.

#include <cstdint>
#include <map>
#include <optional>

#include "simulator/sim/cluster.h"
#include "simulator/world/disk.h"

namespace quorate::sim {

class DiskFaults {
 public:
  explicit DiskFaults(Cluster& cluster) : cluster_(cluster) {}

  /// Makes all writes fail with `error`: ErrorCode::io or ErrorCode::no_space.
  void fail_writes(Server& server, ErrorCode error);
  /// True if fail_writes() was called for the current process, even if the disk has healed since.
  [[nodiscard]] bool has_failed_writes(const Server& server) const;
  /// True if a disk fault may have returned this error to the current process, which may then stop itself.
  [[nodiscard]] bool explains_error(const Server& server, ErrorCode error) const;
  /// The number of running servers whose disks accept writes.
  [[nodiscard]] std::size_t healthy_count() const;
  /// Tries to start a server whose log is damaged. Returns false if it refuses. Checks invariant 4.
  [[nodiscard]] bool start_damaged(Server& server);
  /// Called after a server has started. Checks invariant 2.
  void on_started(Server& server);

  /// Records which damaged servers have been repaired. Call it before querying the repair state.
  void update_repair_state();
  /// True if no replica is known to wait for repair.
  [[nodiscard]] bool all_repaired() const;
  /// True if all servers are running, and no replica is in repair, has an uncertain tail or is changing its membership.
  [[nodiscard]] bool all_healthy() const;
  /// True if the other servers can repair everything that this one could lose now.
  [[nodiscard]] bool may_damage(const Server& server) const;

  /// Damages the log of the server, which may be running. `place` is a random number that selects the location. Returns
  /// false if the log has no data that can be damaged.
  [[nodiscard]] bool damage_log(Server& server, Disk::Corruption how, std::uint64_t place);
  /// Damages one entry's payload on each server, a different entry on each, among the group's newest entries that all
  /// have. `first` selects the server that loses the newest. Call it only if all_healthy(). Returns false if nothing
  /// was damaged.
  [[nodiscard]] bool scatter_damage(GroupId group, std::size_t first);
  /// Makes the records of a stopped server unreadable.
  void damage_records(Server& server);
  /// True if the server's log was damaged, and the server has not restarted since.
  [[nodiscard]] bool has_damaged_log(const Server& server) const { return state_of(server).has_damaged_log; }
  /// True if the server runs on a damaged log and has not noticed it.
  [[nodiscard]] bool has_hidden_damage(const Server& server) const {
    return has_damaged_log(server) && server.is_running();
  }

 private:
  struct DiskState {
    std::optional<ErrorCode> error;  ///< the error that the disk may have returned to `failed_incarnation`
    std::uint32_t failed_incarnation = 0;
    bool has_damaged_log = false;
    bool was_damaged = false;  ///< true if the disk was ever damaged in this run
  };

  [[nodiscard]] DiskState state_of(const Server& server) const;
  void note_damage(Server& server, bool is_in_log);

  Cluster& cluster_;
  std::map<std::uint32_t, DiskState> disks_;  ///< by host
};

}  // namespace quorate::sim
