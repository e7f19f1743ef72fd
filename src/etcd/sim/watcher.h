#pragma once
// A simulated watch client. It has one watch at a time, on a random range at a random node. When the node dies or the
// watch is compacted, it resumes at another node after the last revision that it received, as etcd's clients do.
//
// Owned by the run.

#include <cstdint>
#include <map>
#include <string>

#include "etcd/service/watch_interface.h"
#include "etcd/sim/client.h"
#include "etcd/sim/history.h"
#include "simulator/world/random.h"

namespace quorate::sim {

class Watcher : public etcd::WatchSink {
 public:
  Watcher(std::uint32_t number, const ClientSettings& settings, Cluster& cluster, Random random,
          std::map<GroupId, History>& histories, std::uint32_t groups);

  void start();
  /// Restarts the watch on a live node if it has ended, or its node sends clients away. Called periodically, and when
  /// nodes restart.
  void revive();
  /// Makes the client read continuously from now on, so that it receives all events.
  void read_on();
  /// Called at the end of the run. Adds the events that the current watch has received to the history, and notes
  /// whether that watch is still active.
  void finish();
  void on_process_ended(std::uint32_t node);

  // WatchSink
  [[nodiscard]] bool can_take() const override { return !full_; }
  void on_events(etcd::WatcherId watcher, std::int64_t header_revision,
                 std::span<const etcd::WatchEvent> events) override;
  void on_part(etcd::WatcherId watcher, std::int64_t header_revision, const etcd::RevisionPart& part) override;
  void on_compacted(etcd::WatcherId watcher, std::int64_t compact_revision) override;
  void on_progress(etcd::WatcherId watcher, std::int64_t revision) override;

 private:
  void watch_from(std::int64_t revision);
  void file_record(bool alive);
  void note_shown(std::int64_t revision);
  void toggle_full(std::uint64_t);
  void set_full(bool full);

  std::uint32_t number_;
  const ClientSettings& settings_;
  Cluster& cluster_;
  Random random_;
  std::map<GroupId, History>& histories_;
  GroupId group_;
  std::string key_;
  std::string end_;
  bool active_ = false;
  bool full_ = false;  ///< the client has temporarily stopped reading
  bool reads_on_ = false;
  etcd::WatcherId watch_ = 0;
  WatchRecord record_;
  std::size_t incomplete_events_ = 0;  ///< the last events of record_, if the rest of their revision has not arrived
  std::int64_t next_ = 1;              ///< the revision to resume from
};

}  // namespace quorate::sim
