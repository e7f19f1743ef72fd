#pragma once
// The disk space that a node keeps free, so that it can always start, vote, delete and compact.
//
//   free space >= reserve        none         everything works
//   below the reserve            almost_full  each service may add a little more, so one cannot stop the others
//   below 2/3 of the reserve     full         no write may add data
//   below 1/3 of the reserve     exhausted    the node soon takes no entries that a quorum can commit without it
//
// The first two limits stop writes only if no quorum of the group has more space. Inodes have a reserve with the same
// levels. Pure functions.

#include <cstdint>
#include <optional>

#include "env/files.h"

namespace quorate::group {

struct HostConfig;

/// The numbers are sent between nodes and must not change.
enum class DiskPressure : std::uint8_t { none = 0, almost_full = 1, full = 2, exhausted = 3 };

struct DiskState {
  DiskPressure pressure = DiskPressure::none;
  std::uint64_t free_bytes = 0;
  std::uint64_t total_bytes = 0;    ///< 0: unknown
  std::uint64_t reserve_bytes = 0;  ///< 0: there is never any pressure
  friend bool operator==(const DiskState&, const DiskState&) = default;
};

/// The use of inodes, or of the memory for data.
struct Occupancy {
  DiskPressure pressure = DiskPressure::none;
  std::uint64_t used = 0;
  std::uint64_t limit = 0;  ///< the pressure begins above it; 0: unknown, or not limited
};

/// Judges a measurement. `configured` is HostConfig::disk_reserve_bytes. A level ends only a little above its limit, so
/// that it does not change with every file: `before` is the level so far.
[[nodiscard]] DiskState disk_state_of(const env::DiskSpace& space, std::optional<std::uint64_t> configured,
                                      DiskPressure before);

/// Like disk_state_of(). The reserve is a quarter of the inodes, and at most 1,024. There is none if `configured` is 0.
[[nodiscard]] Occupancy inode_state_of(const env::DiskSpace& space, std::optional<std::uint64_t> configured,
                                       DiskPressure before);

/// The pressure that corresponds to `bytes` of data in memory: `full` above the limit, `exhausted` above 5/4 of it.
[[nodiscard]] DiskPressure memory_pressure_of(std::uint64_t bytes, std::uint64_t limit_bytes, DiskPressure before);

/// True if the free space is so close to the reserve that the log of absent readers must be released.
[[nodiscard]] bool is_space_low(const DiskState& disk);

/// The largest size for a log segment, a memtable or a table file, such that the default reserve holds 32 of them.
[[nodiscard]] std::uint64_t max_file_bytes(const env::DiskSpace& space);

/// Lowers the sizes of the log that would be too large for the disk that holds it.
void fit_to_disk(HostConfig& config, const env::DiskSpace& space);

}  // namespace quorate::group
