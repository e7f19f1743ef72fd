#pragma once
// Reads the files of a record store that is not open, such as that of a stopped member.
//
// Invariant: no file is created, changed or deleted. Blocking.

#include <functional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::env {

/// Fails if the store would open with less than it has reported as durable.
[[nodiscard]] Status check_flush_mark(const std::string& directory);

/// Verifies the checksums of all files of an engine that is not open. Read-only, blocking and unthrottled. The error
/// names the first damaged file.
[[nodiscard]] Status check_rocksdb_files(const std::string& directory);

/// Visits the records in [from, to) of an engine that is not open. Read-only and blocking.
[[nodiscard]] Status scan_rocksdb_files(const std::string& directory, ByteView from, ByteView to,
                                        const std::function<Status(ByteView key, ByteView value)>& visit);

}  // namespace quorate::env
