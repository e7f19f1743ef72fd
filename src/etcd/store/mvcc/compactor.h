#pragma once
// The Compact command. It takes effect immediately; the old versions are then removed in slices, by passes over the
// index. A pass removes them from the index, and then erases their records (obsolete_records.h).
//
// Owned by the store, on the loop.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "etcd/store/apply_task.h"
#include "etcd/store/mvcc/compared_records.h"
#include "etcd/store/mvcc/mvcc.h"

namespace quorate::etcd::store {

/// Remembers the versions that the last Compact command removed, because a HashKV at exactly the compacted revision
/// must still hash them. Not persisted.
struct LastCompaction {
  std::int64_t before = -1;     ///< the compacted revision before the last Compact command
  bool is_known = false;        ///< false after a restart or a snapshot, or if the command removed too many versions
  std::deque<Version> removed;  ///< the versions that the Compact command removed
};

class Compactor {
 public:
  Compactor(Mvcc& mvcc, const StoreOptions& options) : mvcc_(mvcc), options_(options) {}

  [[nodiscard]] group::WorkStatus compact(ApplyTask& task);
  /// Resets the compactor's progress. Call it after recovery or a snapshot has replaced the store's keys.
  void restart();
  [[nodiscard]] bool is_active() const { return is_active_; }
  [[nodiscard]] bool is_in_pass() const { return obsolete_.has_value(); }
  /// Removes about `max_records` obsolete records. A pass compacts up to the store's compact revision or
  /// `max_revision` at its start, whichever is lower.
  void step(std::size_t max_records, std::int64_t max_revision);
  /// The revision to which the current or last pass over the key index compacts. Once that pass has finished, every
  /// version that is obsolete at this revision has been removed.
  [[nodiscard]] std::int64_t pass_revision() const { return pass_revision_; }
  [[nodiscard]] const LastCompaction& last() const { return last_; }
  void report_removals_to(const std::shared_ptr<ComparedRecords>& compared) {
    std::erase_if(compared_, [](const auto& one) { return one.expired(); });
    compared_.push_back(compared);
  }

 private:
  void begin_pass(std::int64_t max_revision);
  [[nodiscard]] std::size_t removable_of(const KeyEntry& entry) const;
  [[nodiscard]] bool is_tombstone_of_pass(const Version& version) const;
  [[nodiscard]] bool erases_at_once(const KeyEntry& entry, std::size_t removable) const;
  [[nodiscard]] std::size_t scan(std::size_t max_records);
  std::size_t compact_entry(KeyEntry& entry, std::size_t removable, std::size_t max_records);
  void remember_removed(const KeyEntry& entry, std::size_t count);

  Mvcc& mvcc_;
  const StoreOptions& options_;
  bool is_active_ = false;
  LogIndex command_index_;  ///< log index of the last Compact command
  std::int64_t pass_revision_ = -1;
  /// No key has obsolete versions unless it was overwritten or deleted at or after this revision.
  std::int64_t replaced_from_ = 1;
  bool skips_keys_ = false;                  ///< the pass visits only the leaves with such keys
  std::string pass_key_;                     ///< the key at which the pass resumes
  std::optional<ObsoleteRecords> obsolete_;  ///< set during a pass
  LastCompaction last_;
  std::vector<std::weak_ptr<ComparedRecords>> compared_;
};

}  // namespace quorate::etcd::store
