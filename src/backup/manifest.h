#pragma once
// The manifest of a backup, which lists its parts.
//
// Invariant: anybody who can write to the repository can forge a manifest. So a decoded part has plain names, and
// numbers with which arithmetic cannot overflow. The writer checks the same limits, so each backup can be read.
// Blocking. Format: docs/internals/formats/backup.md.

#include <cstdint>
#include <string>
#include <vector>

#include "backup/part.h"

namespace quorate::backup {

/// The end of the year 9999.
inline constexpr std::int64_t kMaxTimeMs = 253'402'300'799'999;
inline constexpr LogIndex kMaxLogIndex{std::uint64_t{1} << 62};

/// For example "20270104T120000Z-5f3a9c01".
[[nodiscard]] std::string backup_id(std::int64_t time_ms, std::uint32_t random);
[[nodiscard]] bool is_backup_id(std::string_view name);

/// Checks no limit.
[[nodiscard]] std::string encode_manifest(const std::vector<Part>& parts);
[[nodiscard]] Status write_manifest(ObjectStore& store, const std::vector<Part>& parts);
/// A `corrupt` error names the object and the field.
[[nodiscard]] Result<std::vector<Part>> read_manifest(ObjectStore& store, const std::string& backup);
[[nodiscard]] Result<Part> read_part(ObjectStore& store, const std::string& backup, const std::string& service);

}  // namespace quorate::backup
