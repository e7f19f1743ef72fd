#pragma once
// The faults of a run as a list. Each event can be removed, or given on a command line.
//
// Invariants:
//   1. An event has everything that is needed to reproduce it: the node, durations and rates.
//   2. to_text() and parse_faults() are inverses.
// Plain value types.

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace quorate::sim {

enum class Fault : std::uint8_t {
  crash,                // F-P1
  crash_all,            // F-P2
  pause,                // F-P3
  power_loss,           // F-D1, F-D2, F-D3
  power_loss_all,       // F-P2
  slow_disk,            // F-D10
  partition,            // F-N3
  isolate_leader,       // F-N3
  one_way_partition,    // F-N4
  partial_partition,    // F-N5
  reset_links,          // F-N8
  lossy_network,        // F-N1
  reordering_network,   // F-N2
  duplicating_network,  // F-N2
  replaying_network,    // F-N2
  corrupting_network,   // F-N9
  clock_jump,           // F-T1
  transfer_leadership,  // by an operator, R-28
  clock_drift,          // F-T2
  slow_engine,          // F-D10: reads of records take time
  change_membership,    // by an operator, M-01 to M-12
  failing_disk,         // F-D4, F-D5: writes fail
  full_disk,            // F-D9
  damaged_log,          // F-D6
  lost_write,           // F-D7
  misdirected_write,    // F-D8
  damaged_records,      // F-D6
  take_backup,          // by an operator: at the end the cluster is lost, and restored from the last backup
  lost_directory,       // F-D11: the node runs with an empty directory until an operator puts the right one back
  old_copy,             // F-D12: like lost_directory, but with an old copy of the directory
  crash_loop,           // F-P4: incarnations that end during their start or while they catch up
  swizzle,              // F-N10: nodes are cut off one by one, and come back in another order
  scattered_damage,     // F-D6, C-15: all nodes crash, and each loses a different payload of its log
  black_hole,           // F-N7: connections stay open or are accepted, but carry nothing
  hanging_disk,         // F-D10: calls do not complete for a while
};
inline constexpr std::size_t kFaultCount = 35;
using FaultCounts = std::array<std::uint64_t, kFaultCount>;

[[nodiscard]] std::string_view fault_name(Fault fault);
/// True for faults that last for the whole run.
[[nodiscard]] bool is_ambient(Fault fault);
/// True for faults that need a log, or a feature of log-based protocols: leaders, membership changes, records.
[[nodiscard]] bool needs_log(Fault fault);
/// True for faults that destroy durable data.
[[nodiscard]] bool damages(Fault fault);

struct FaultEvent {
  Duration at{};  ///< since the start of the run
  Fault fault = Fault::crash;
  std::uint32_t node = 0;              ///< the node with the fault; 0: no single node
  std::vector<std::uint64_t> details;  ///< durations in milliseconds, rates, choices: in the order of their use
  friend bool operator==(const FaultEvent&, const FaultEvent&) = default;
};
using FaultSchedule = std::vector<FaultEvent>;

/// "crash@412.5/2/87": n2 crashes at 412.5 ms, for 87 ms.
[[nodiscard]] std::string to_text(const FaultEvent& event);
/// Events separated by commas; "none" if there are none.
[[nodiscard]] std::string to_text(const FaultSchedule& schedule);
/// None if `text` is not valid.
[[nodiscard]] std::optional<FaultSchedule> parse_faults(std::string_view text);

}  // namespace quorate::sim
