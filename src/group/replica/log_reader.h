#pragma once
// A replica's log, also the entries that are not known to be committed. For a service that rescues the data of a group
// without a majority.
//
// Every Replica of a host is one. On the node's loop.

#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "group/replica/replica.h"

namespace quorate::group {

class LogReader {
 public:
  virtual ~LogReader() = default;
  [[nodiscard]] static LogReader& of(Replica& replica) { return *dynamic_cast<LogReader*>(&replica); }

  [[nodiscard]] virtual EntryId last_entry() const = 0;
  /// Appends one slice of the entries from `first` to `last`, which must be in the log. False: they are being read from
  /// the disk; ask again after `ready`.
  [[nodiscard]] virtual bool read_entries(LogIndex first, LogIndex last, std::vector<consensus::Entry>& out,
                                          Callback<Status> ready) = 0;
};

}  // namespace quorate::group
