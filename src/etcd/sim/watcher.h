#pragma once
// A watching client of a run. It has one watch at a time, on a random range at a random node. When the node dies or the
// watch is compacted, it resumes at another node after the last revision that it got, as etcd's clients do.
//
// Owned by the run.

#include <cstdint>
#include <map>
#include <string>

#include "etcd/service/watch_hub.h"
#include "testing/sim/cluster.h"
#include "testing/sim/history.h"
#include "testing/world/random.h"

namespace quorate::sim {

class Watcher : public etcd::WatchSink {
 public:
  Watcher(std::uint32_t number, Cluster& cluster, Random random, std::map<GroupId, History>& histories,
          std::uint32_t groups, std::uint32_t keys);

  void start();
  /// Resumes at a live node if the watch ended. Called from time to time, and when nodes come back.
  void revive();
  /// From now on the client always reads, so that it can get everything.
  void read_on();
  /// The run ends: adds the current record to the history, as alive if the watch still runs.
  void finish();
  void on_process_ended(std::uint32_t node);

  // WatchSink
  [[nodiscard]] bool can_take() const override { return !full_; }
  void on_events(etcd::WatcherId watcher, std::int64_t header_revision,
                 std::span<const etcd::WatchEvent> events) override;
  void on_compacted(etcd::WatcherId watcher, std::int64_t compact_revision) override;
  void on_progress(etcd::WatcherId watcher, std::int64_t revision) override;

 private:
  void watch_from(std::int64_t revision);
  void file_record(bool alive);
  void note_shown(std::int64_t revision);
  void toggle_full(std::uint64_t);
  void set_full(bool full);

  std::uint32_t number_;
  Cluster& cluster_;
  Random random_;
  std::map<GroupId, History>& histories_;
  GroupId group_;
  std::string key_;
  std::string end_;
  bool active_ = false;
  bool full_ = false;  ///< the client does not read for a while
  bool reads_on_ = false;
  etcd::WatcherId watch_ = 0;
  WatchRecord record_;
  std::int64_t next_ = 1;  ///< the revision to resume from
};

}  // namespace quorate::sim
