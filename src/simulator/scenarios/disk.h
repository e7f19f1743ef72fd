#pragma once
// The disk of one replica in a scenario: the log is a list, and nothing ever fails. A value type.

#include <map>
#include <string>

#include "consensus/contract/core.h"
#include "simulator/scenarios/describe.h"

namespace quorate::scenarios {

struct Disk {
  Buffer state;
  EntryId discarded;
  consensus::Membership membership;
  std::map<LogIndex, consensus::Entry> log;
  std::map<std::string, Buffer> cells;

  void apply(const consensus::Persist& write);
  [[nodiscard]] consensus::PersistedState persisted_state() const;
  /// Formats the log, such as "log [..2@1] 3@1 x<-1, 4@2 y<-2".
  [[nodiscard]] std::string format_log() const;
  /// Formats the cells, such as "cells [k: decided x]".
  [[nodiscard]] std::string format_cells(const CellFormatter& describe_cell) const;
};

}  // namespace quorate::scenarios
