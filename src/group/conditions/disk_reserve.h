#pragma once
// Measures the pressure on disk space, inodes and memory. resource_table.h says what follows from it.
//
// A node keeps a reserve of disk space, so that it can always start, vote, delete and compact.
//
//   free space, as a part of the reserve   below 1       below 2/3   below 1/3   below 1/5   below 1/8
//   pressure                               almost_full   full        exhausted   critical    depleted
//
// Inodes have a reserve with the first three levels. Pure functions.

#include <cstdint>
#include <optional>

#include "env/files.h"
#include "group/conditions/resource_table.h"

namespace quorate::group {

struct HostConfig;

struct DiskState {
  Pressure pressure = Pressure::none;
  std::uint64_t free_bytes = 0;
  std::uint64_t total_bytes = 0;    ///< 0: unknown
  std::uint64_t reserve_bytes = 0;  ///< 0: there is never any pressure
  friend bool operator==(const DiskState&, const DiskState&) = default;
};

/// The use of inodes, or of the memory for data.
struct Occupancy {
  Pressure pressure = Pressure::none;
  std::uint64_t used = 0;
  std::uint64_t limit = 0;  ///< the pressure begins above it; 0: unknown, or not limited
};

[[nodiscard]] Pressure pressure_at(std::uint64_t free_bytes, std::uint64_t reserve_bytes);

/// Judges a measurement. `configured` is HostConfig::disk_reserve_bytes. A level ends only a little above its limit, so
/// that it does not change with every file: `before` is the level so far.
[[nodiscard]] DiskState disk_state_of(const env::DiskSpace& space, std::optional<std::uint64_t> configured,
                                      Pressure before);

/// Like disk_state_of(). The reserve is a quarter of the inodes, and at most 1,024. There is none if `configured` is 0.
[[nodiscard]] Occupancy inode_state_of(const env::DiskSpace& space, std::optional<std::uint64_t> configured,
                                       Pressure before);

/// The pressure that corresponds to `bytes` of data in memory: `full` above the limit, `exhausted` above 5/4 of it.
[[nodiscard]] Pressure memory_pressure_of(std::uint64_t bytes, std::uint64_t limit_bytes, Pressure before);

/// The free space that `disk` lacks for a second copy of a state, which is a write of this `kind`; 0 if it fits.
/// `stored_bytes` of the copy are on the disk already, and `more_bytes` follow.
[[nodiscard]] std::uint64_t missing_for_copy(const DiskState& disk, WriteKind kind, std::uint64_t stored_bytes,
                                             std::uint64_t more_bytes);

/// True if at least 1.5 times the reserve is free.
[[nodiscard]] bool is_space_ample(const DiskState& disk);

/// True if the free space is so close to the reserve that the log of absent readers must be released.
[[nodiscard]] bool is_space_low(const DiskState& disk);

/// The largest size for a log segment, a memtable or a table file, such that the default reserve holds 32 of them.
[[nodiscard]] std::uint64_t max_file_bytes(const env::DiskSpace& space);

/// Lowers the sizes of the log that would be too large for the disk that holds it.
void fit_to_disk(HostConfig& config, const env::DiskSpace& space);

}  // namespace quorate::group
