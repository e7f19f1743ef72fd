#pragma once
// Writes a group's state to backup files, or as the first state of its successor. It is background work that someone
// waits for, so it pauses between pages while the node has clients (env/pacing.h).
//
// Invariants:
//   1. One backup is written at a time, on the saving worker.
//   2. A backup that fails leaves nothing behind, and does not affect the group. On the disk of the data directory,
//      it fails rather than use the reserve.
//   3. Each backup gets one result, at the latest in shut_down().
// Owned by the apply queue, on the loop.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "env/pacing.h"
#include "env/timer.h"
#include "library/service/group_service.h"
#include "library/service/state_source.h"
#include "library/state/backup.h"

namespace quorate::library {

class Backups {
 public:
  Backups(const service::GroupContext& context, GroupFiles& files, Workers& workers, StateSource& source,
          std::function<env::Headroom()> headroom);

  /// Registers a backup, and returns its number for begin() or finish().
  [[nodiscard]] std::uint64_t add(std::unique_ptr<SnapshotSink> sink, Done<std::uint64_t> done);
  /// Saves the state and writes it, after the backups that have begun before.
  void begin(std::uint64_t number);
  void finish(std::uint64_t number, v1::Result<std::uint64_t> result);
  [[nodiscard]] std::size_t size() const { return backups_.size(); }
  void shut_down(const v1::Error& reason);

 private:
  struct Backup {
    std::shared_ptr<SnapshotSink> sink;
    Done<std::uint64_t> done;
    std::shared_ptr<SnapshotReader> reader{};  ///< set once the state is saved
    std::uint64_t command_index = 0;
    std::uint64_t written_bytes = 0;
  };

  [[nodiscard]] std::size_t page_bytes() const;
  [[nodiscard]] Status check_space(Backup& backup) const;
  void save_for_first();
  void write_page(std::uint64_t /*unused*/);
  void on_page_written(std::uint64_t number, const Result<bool>& is_last, Instant began);

  const GroupId group_;
  const env::Clock& clock_;
  GroupFiles& files_;
  Workers& workers_;
  StateSource& source_;
  const std::function<env::Headroom()> headroom_;
  std::map<std::uint64_t, Backup> backups_;
  std::deque<std::uint64_t> begun_;  ///< the first is being written
  std::uint64_t last_number_ = 0;
  env::Timer pause_;
};

}  // namespace quorate::library
