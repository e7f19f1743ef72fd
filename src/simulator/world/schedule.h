#pragma once
// The faults of a run as a list. Each event can be removed, or given on a command line.
//
// Invariants:
//   1. An event has everything that is needed to reproduce it: the node, durations and rates.
//   2. to_text() and parse_faults() are inverses.
// Plain value types.

#include <array>
#include <bitset>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace quorate::sim {

enum class Fault : std::uint8_t {
  crash,                // F-P1: one process is killed
  crash_all,            // F-P2: all processes are killed
  pause,                // F-P3: a process is suspended for a while
  power_loss,           // F-D1, F-D2, F-D3: one node may lose its unsynced writes
  power_loss_all,       // F-P2: all nodes lose power
  slow_disk,            // F-D10: disk calls have a high latency
  partition,            // F-N3: one node is cut off from all others
  isolate_leader,       // F-N3: the leader is cut off from all others
  one_way_partition,    // F-N4: a node's traffic is blocked in one direction
  partial_partition,    // F-N5: a node is cut off from only some of the others
  reset_links,          // F-N8: the connections between two nodes are reset
  lossy_network,        // F-N1: chunks are dropped
  reordering_network,   // F-N2: chunks overtake each other
  duplicating_network,  // F-N2: chunks arrive twice
  replaying_network,    // F-N2: old chunks arrive again much later
  corrupting_network,   // F-N9: bits are flipped in transit
  clock_jump,           // F-T1: a node's wall clock jumps
  transfer_leadership,  // an operator transfers leadership
  clock_drift,          // F-T2: the nodes' clocks run at different rates
  slow_engine,          // F-D10: reads of records take time
  change_membership,    // M-01 to M-12: an operator changes a group's membership
  failing_disk,         // F-D4, F-D5: writes fail
  full_disk,            // F-D9: the disk has no space left
  damaged_log,          // F-D6: a bit of the synced log is flipped
  lost_write,           // F-D7: a synced write is lost
  misdirected_write,    // F-D8: a synced write lands at the wrong offset
  damaged_records,      // F-D6: the record store becomes unreadable
  take_backup,          // an operator takes a backup; at the end the cluster is restored from the last one
  lost_directory,       // F-D11: the node runs with an empty directory until an operator puts the right one back
  old_copy,          // F-D12: after the other faults, disks are rolled back (simulator/sim/faults/rolled_back_disks.h)
  crash_loop,        // F-P4: incarnations that end during their start or while they catch up
  swizzle,           // F-N10: nodes are cut off one by one, and come back in another order
  scattered_damage,  // F-D6, C-15: all nodes crash, and each loses a different payload of its log
  black_hole,        // F-N7: connections stay open or are accepted, but carry nothing
  hanging_disk,      // F-D10: calls do not complete for a while
  restart,           // an operator stops a node gracefully, and starts it again
  cloned_disk,       // F-P6: after the other faults, a copy of a running node's disk is started on another host
  low_disk_space,    // F-D9: the free space of one disk, or of all, falls below the reserve
  lasting_fault,     // after the other faults, one fault stays for long (simulator/sim/faults/lasting_fault.h)
  slow_link,         // a node's links get a low rate, a delay, a queue and stalls
  dropout,           // a node's packets are lost for a while, and TCP retransmits them
  slow_network,      // at the end, a new cluster runs on slow links (simulator/sim/faults/slow_network.h)
  bad_sector,        // F-D14: reads of one block fail
  dead_disk,         // F-D14: all reads fail, on the whole disk or on that of the log
};
inline constexpr std::size_t kFaultCount = 44;
using FaultSet = std::bitset<kFaultCount>;  ///< indexed by Fault
using FaultCounts = std::array<std::uint64_t, kFaultCount>;

[[nodiscard]] std::string_view fault_name(Fault fault);
/// True for faults that are chosen at the start of a run. They last until the faults end, or are a later phase
/// of their own.
[[nodiscard]] bool is_ambient(Fault fault);
/// True for faults that need a log, or a feature of log-based protocols: leaders, membership changes, records.
[[nodiscard]] bool needs_log(Fault fault);
/// True for faults that change or remove durable data without an error.
[[nodiscard]] bool damages(Fault fault);
/// True for faults that are safe only if the set of servers never changes. A damaged disk needs the other members for
/// its repair, and a new member cannot recognize a wrong data directory.
[[nodiscard]] bool needs_fixed_servers(Fault fault);

struct FaultEvent {
  Duration at{};  ///< since the start of the run
  Fault fault = Fault::crash;
  std::uint32_t node = 0;              ///< the node with the fault; 0: no single node
  std::vector<std::uint64_t> details;  ///< durations in milliseconds, rates, choices: in the order of their use
  friend bool operator==(const FaultEvent&, const FaultEvent&) = default;
};
using FaultSchedule = std::vector<FaultEvent>;

/// Formats an event. For example, "crash@412.5/2/87" means that n2 crashes at 412.5 ms and is down for 87 ms.
[[nodiscard]] std::string to_text(const FaultEvent& event);
/// Formats the schedule as comma-separated events, or as "none" if it is empty.
[[nodiscard]] std::string to_text(const FaultSchedule& schedule);
/// Parses the output of to_text(). Returns nullopt if `text` is not a valid schedule.
[[nodiscard]] std::optional<FaultSchedule> parse_faults(std::string_view text);

}  // namespace quorate::sim
