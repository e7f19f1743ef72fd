#pragma once
// The settings of one group on one member. The members of a group need not agree on any of them.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/time.h"
#include "library/state/file_config.h"

namespace quorate::library {

struct GroupConfig {
  FileConfig files;
  Duration timeout = std::chrono::seconds(10);  ///< applies to each call, except backups
  Duration session_timeout = std::chrono::hours(1);
  std::size_t max_command_bytes = 1U << 20;
  std::size_t max_entry_bytes = 256U << 10;   ///< limits the total size of the commands in one log entry
  std::size_t max_waiting_bytes = 64U << 20;  ///< limits the memory of pending calls; one call always fits
  std::size_t max_queued_bytes = 4U << 20;    ///< limits the entries in the job queue; the rest stay in the log
  std::uint64_t save_after_bytes = 64U << 20;
  Duration commit_interval = std::chrono::seconds(1);  ///< how often an on-disk state machine commits
  bool applies_on_loop = false;
  bool bootstraps_with_majority = false;  ///< see v1::Options
  /// See v1::Options. May be null, and must not throw.
  std::function<bool(std::uint32_t group, std::string_view command)> frees_space{};
  /// Groups with this number or a higher one quiesce while they are idle. All members should use the same value.
  std::uint32_t first_quiescing_group = 5;

  [[nodiscard]] bool may_quiesce(std::uint32_t group) const { return group >= first_quiescing_group; }
};

}  // namespace quorate::library
