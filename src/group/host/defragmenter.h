#pragma once
// Removes deleted data from the node's files: first from the storage engine, and then from the log.
//
// Invariant: it takes no entry from a follower or a backup. Entries that are retained for them stay in the log.
// Owned by the host, on the loop. Reasons: docs/internals/design/storage.md#reclaiming-space.

#include <functional>
#include <memory>
#include <vector>

#include "env/record_store.h"
#include "group/engine_writer.h"
#include "wal/log.h"

namespace quorate::group {

class Defragmenter {
 public:
  using Done = std::function<void(const Status&)>;

  /// While `may_purge` returns false, the log is left alone.
  Defragmenter(env::RecordStore& records, EngineWriter& engine, wal::Log& log, std::function<bool()> may_purge)
      : records_(records), engine_(engine), log_(log), may_purge_(std::move(may_purge)) {}
  Defragmenter(const Defragmenter&) = delete;

  /// `done` is not called if the host stops first.
  void start(Done done);

 private:
  void begin_purge();
  void on_flushed(std::uint64_t, Status flushed);
  void on_purged(std::uint64_t, Status purged);

  env::RecordStore& records_;
  EngineWriter& engine_;
  wal::Log& log_;
  const std::function<bool()> may_purge_;
  std::vector<Done> purging_;  ///< the callers of the running purge
  std::vector<Done> waiting_;  ///< later callers, who share the next one
  /// The record store outlives this object, so its callbacks check a weak pointer to this.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace quorate::group
