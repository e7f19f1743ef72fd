#pragma once
// Performs a client's reads at one timestamp, and resolves the locks that block them. It does not check the rows that
// it reads; the HistoryRecorder does.
//
// Owned by its session. Each function calls `then` at its end, even if the read is refused.

#include "ranges/sim/transactions/session.h"

namespace quorate::ranges::simulated {

class SnapshotReader {
 public:
  SnapshotReader(Session& session, Timestamp ts) : session_(session), snapshot_{ts} {}

  void get(Keys keys, Action then);
  /// Scans range by range until it has `limit` rows. `scan.to` must not be empty. `scan.snapshot` is replaced by the
  /// reader's snapshot.
  void scan(mvcc::Scan scan, const Action& then);

 private:
  Session& session_;
  mvcc::Snapshot snapshot_;
};

}  // namespace quorate::ranges::simulated
