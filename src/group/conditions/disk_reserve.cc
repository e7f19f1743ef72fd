#include "group/conditions/disk_reserve.h"

#include <algorithm>
#include <array>
#include <utility>

#include "group/host_config.h"

namespace quorate::group {
namespace {

constexpr std::uint64_t kMaxDefaultReserveBytes = 2ULL << 30;
constexpr std::uint64_t kMaxReserveInodes = 1024;
constexpr std::uint64_t kMinFileBytes = 256U << 10;
/// A copy of at most this part of the reserve always fits: after a deletion, it may replace a much larger state.
constexpr std::uint64_t kSmallCopiesPerReserve = 8;

/// Each pressure, from the highest down, with the free bytes below which it begins.
std::array<std::pair<Pressure, std::uint64_t>, 5> levels_of(std::uint64_t reserve_bytes) {
  return {{{Pressure::depleted, reserve_bytes / 8},
           {Pressure::critical, reserve_bytes / 5},
           {Pressure::exhausted, reserve_bytes / 3},
           {Pressure::full, reserve_bytes / 3 * 2},
           {Pressure::almost_full, reserve_bytes}}};
}

std::uint64_t default_reserve_of(std::uint64_t total_bytes) {
  return std::min(total_bytes / 4, kMaxDefaultReserveBytes);
}

/// The levels after `exhausted` end at once, because they stop the writes that free space.
Pressure next_pressure(std::uint64_t free, std::uint64_t reserve, Pressure before) {
  const std::uint64_t margin = std::min(free, reserve / 8);
  const Pressure lasting = std::min({before, pressure_at(free - margin, reserve), Pressure::exhausted});
  return std::max(pressure_at(free, reserve), lasting);
}

}  // namespace

Pressure pressure_at(std::uint64_t free_bytes, std::uint64_t reserve_bytes) {
  for (const auto& [pressure, below_bytes] : levels_of(reserve_bytes)) {
    if (free_bytes < below_bytes) {
      return pressure;
    }
  }
  return Pressure::none;
}

DiskState disk_state_of(const env::DiskSpace& space, std::optional<std::uint64_t> configured, Pressure before) {
  const std::uint64_t reserve = space.total_bytes == 0 ? 0 : configured.value_or(default_reserve_of(space.total_bytes));
  return {.pressure = next_pressure(space.free_bytes, reserve, before),
          .free_bytes = space.free_bytes,
          .total_bytes = space.total_bytes,
          .reserve_bytes = reserve};
}

Occupancy inode_state_of(const env::DiskSpace& space, std::optional<std::uint64_t> configured, Pressure before) {
  const std::uint64_t reserve = configured == 0 ? 0 : std::min(space.total_inodes / 4, kMaxReserveInodes);
  const std::uint64_t free = std::min(space.free_inodes, space.total_inodes);
  return {.pressure = std::min(next_pressure(free, reserve, before), Pressure::exhausted),
          .used = space.total_inodes - free,
          .limit = space.total_inodes - reserve};
}

Pressure memory_pressure_of(std::uint64_t bytes, std::uint64_t limit_bytes, Pressure before) {
  const std::uint64_t margin = before == Pressure::none ? 0 : limit_bytes / 32;
  if (bytes > limit_bytes / 4 * 5) {
    return Pressure::exhausted;
  }
  if (bytes + margin > limit_bytes) {
    return Pressure::full;
  }
  return Pressure::none;
}

std::uint64_t missing_for_copy(const DiskState& disk, WriteKind kind, std::uint64_t stored_bytes,
                               std::uint64_t more_bytes) {
  if (disk.total_bytes == 0 || stored_bytes + more_bytes <= disk.reserve_bytes / kSmallCopiesPerReserve) {
    return 0;
  }
  std::uint64_t needed_bytes = more_bytes;
  for (const auto& [pressure, below_bytes] : levels_of(disk.reserve_bytes)) {
    if (decide({Resource::disk, pressure}, kind).verdict != Verdict::admit) {
      needed_bytes = more_bytes + below_bytes;
    }
  }
  return needed_bytes - std::min(needed_bytes, disk.free_bytes);
}

bool is_space_ample(const DiskState& disk) { return disk.free_bytes >= disk.reserve_bytes / 2 * 3; }

bool is_space_low(const DiskState& disk) {
  return disk.free_bytes < disk.reserve_bytes + default_reserve_of(disk.total_bytes) / 2;
}

std::uint64_t max_file_bytes(const env::DiskSpace& space) {
  return space.total_bytes == 0 ? UINT32_MAX
                                : std::clamp<std::uint64_t>(space.total_bytes / 128, kMinFileBytes, UINT32_MAX);
}

void fit_to_disk(HostConfig& config, const env::DiskSpace& space) {
  if (space.total_bytes == 0 || config.disk_reserve_bytes == 0) {
    return;
  }
  const std::uint64_t file_bytes = max_file_bytes(space);
  config.log.segment_bytes = std::min(config.log.segment_bytes, file_bytes);
  config.log_tail_bytes = std::min(config.log_tail_bytes, 4 * file_bytes);
  config.log_catch_up_bytes = std::min(config.log_catch_up_bytes, space.total_bytes / 8);
  config.max_uncommitted_bytes =
      static_cast<std::size_t>(std::min<std::uint64_t>(config.max_uncommitted_bytes, 2 * file_bytes));
}

}  // namespace quorate::group
