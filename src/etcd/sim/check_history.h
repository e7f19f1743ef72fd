#pragma once
// Checkers for client histories. Each returns the first violation as one sentence that names the operations involved,
// or an empty string. check_history_test.cc has invalid histories that each checker must reject.

#include <string>

#include "etcd/sim/history.h"

namespace quorate::sim {

/// V-01, V-02, V-09: revisions are a legal total order.
/// - An acknowledged write is in the changelog at its revision, with exactly its changes. A refused write is not in it.
///   A write with unknown outcome is in it at most once.
/// - Every change in the changelog was requested by a client. If it was a txn, its compare was true.
/// - An operation that began after another had returned has no smaller revision; a write has a greater one.
[[nodiscard]] std::string check_order(const History& history);

/// V-01, V-04: every read returns the state at its revision.
[[nodiscard]] std::string check_reads(const History& history);

/// V-05: a watcher received every matching change once, in order, without gaps, and in whole revisions. No progress
/// notification covered a revision that the watcher had not received.
[[nodiscard]] std::string check_watches(const History& history);

/// All of the above and check_members(). Returns the first violation.
[[nodiscard]] std::string check_history(const History& history);

}  // namespace quorate::sim
