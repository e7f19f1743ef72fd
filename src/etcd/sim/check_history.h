#pragma once
// Checkers of what clients saw. Each returns the first violation as one sentence with the operations involved, or an
// empty text. check_history_test.cc has wrong histories that each checker must reject.

#include <string>

#include "testing/sim/history.h"

namespace quorate::sim {

/// V-01, V-02, V-09: revisions are a legal total order.
/// - An acknowledged write is in the trail at its revision, with exactly its changes. A refused write is not there. A
/// write with unknown outcome is there at most once.
/// - A client requested every change in the trail. If it was a txn, its compare was true.
/// - An operation that began after another had returned has no smaller revision; a write has a greater one.
[[nodiscard]] std::string check_order(const History& history);

/// V-01, V-04: the answer of every read is the state at its revision.
[[nodiscard]] std::string check_reads(const History& history);

/// V-05: a watcher got every matching change once, in order, without a gap, and each revision as a whole. A progress
/// notice never promised a revision that the watcher had not got.
[[nodiscard]] std::string check_watches(const History& history);

/// All of the above and check_members(). Returns the first violation.
[[nodiscard]] std::string check_history(const History& history);

}  // namespace quorate::sim
