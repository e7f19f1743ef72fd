#pragma once
// Reads a replica's log, including entries that are not known to be committed. Used for backups, and for unsafe
// recovery of a group that has lost its quorum.
//
// Every Replica of a host implements this interface. On the node's loop.

#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "group/lineage/lineage.h"
#include "group/replica/replica.h"
#include "group/retention/backup_holds.h"

namespace quorate::group {

struct SlotTerms {
  Lineage lineage{};     ///< includes the uncommitted entries, up to the first gap
  LogIndex committed{};  ///< as far as the replica knows
  std::vector<consensus::AcceptedRun> uncommitted{};
};

/// Which entries a replica has, and how many of them it knows to be committed.
struct LogHistory {
  Lineage lineage{};     ///< includes the uncommitted entries, up to the first gap
  LogIndex committed{};  ///< may be after the lineage's end, if the log is damaged
};

class LogReader {
 public:
  virtual ~LogReader() = default;
  [[nodiscard]] static LogReader& of(Replica& replica) { return *dynamic_cast<LogReader*>(&replica); }

  /// If the protocol allows gaps, this is the last entry before the first gap.
  [[nodiscard]] virtual EntryId last_entry() const = 0;
  /// Describes a log in which any uncommitted slot may be stale. Empty if the last entry
  /// identifies the whole log.
  [[nodiscard]] virtual SlotTerms slot_terms() = 0;
  [[nodiscard]] virtual LogHistory history() = 0;
  [[nodiscard]] virtual LogIndex last_discarded() const = 0;
  /// The lineage of the applied entries; empty unless the replica is running.
  [[nodiscard]] virtual Lineage applied_lineage() = 0;
  /// Keeps the entries that the backup lacks, also across restarts, within the limits of retention/log_retention.h.
  virtual void hold_log(const BackupProgress& progress) = 0;
  /// Appends to `out` one slice of the entries from `first` to `last`, which must be in the log. Returns false if the
  /// entries must first be read from disk; call again after `ready` is called.
  [[nodiscard]] virtual bool read_entries(LogIndex first, LogIndex last, std::vector<consensus::Entry>& out,
                                          Callback<Status> ready) = 0;
};

}  // namespace quorate::group
