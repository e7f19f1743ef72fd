#pragma once
// Finds what a repository cannot restore, from listings alone. Only a read finds damage inside an object.
//
// Invariant: a backup that another process deletes meanwhile is not damage. Blocking.

#include <string>
#include <vector>

#include "backup/catalog.h"

namespace quorate::backup {

/// Sets Window::damage where a chunk or the parent is missing, and reads the markers. Drops the backups that have been
/// deleted. Skips the backups before `since_ms`, except parents.
void check_snapshots(ObjectStore& store, Catalog& catalog, std::int64_t since_ms = 0);
[[nodiscard]] bool is_restorable(ObjectStore& store, const Part& part);
[[nodiscard]] bool is_deleted(ObjectStore& store, const std::string& backup);

/// Reads the snapshot and its parent, and checks their digests.
[[nodiscard]] Status read_back(ObjectStore& store, const Part& part);
/// Sets the marker for Window::was_read_back.
[[nodiscard]] Status record_read_back(ObjectStore& store, const Part& part, bool is_intact);
/// Sets the marker for Window::has_failed_verify.
[[nodiscard]] Status record_verdict(ObjectStore& store, const Part& part, bool is_intact);

/// Describes each snapshot that cannot be restored, and each span after `since_ms` that continuous backups lack.
/// No I/O.
[[nodiscard]] std::vector<std::string> find_gaps(const Catalog& catalog, std::int64_t since_ms = 0);
[[nodiscard]] std::string gap_text(const std::string& service, std::int64_t from_ms, std::int64_t to_ms,
                                   std::string_view reason);

}  // namespace quorate::backup
