#pragma once
// The settings of a run, drawn at random from its seed. All limits are tiny and all times are a few election timeouts.
// So a few hundred commands cause many saves, snapshots and full queues.

#include <cstdint>
#include <optional>

#include "library/service/member_options.h"
#include "quorate/options.h"
#include "simulator/world/random.h"

namespace quorate::library::simulated {

/// The first group. It exists in every run, and is the one that is restored from a backup.
inline constexpr v1::GroupNumber kGroup = 1;

struct Plan {
  /// Selects the run's set of faults, because some cannot be combined. For example, a member that may have lost the end
  /// of its log needs responses from all voters before it can recover.
  enum class Kind : std::uint8_t {
    fixed_members,  ///< a power loss may keep any subset of the sectors of the last writes
    changing_members,
    damaged_disks,
  };

  Kind kind = Kind::fixed_members;
  v1::Protocol protocol = v1::Protocol::raft;
  std::uint32_t initial_members = 3;
  std::uint32_t groups = 1;
  Duration election_timeout{};
  /// The longest idle period that the run skips at once, by moving all wall clocks forward; zero if it skips none.
  Duration max_idle_time{};
  Duration session_timeout{};
  bool has_short_sessions = false;  ///< sessions may expire during the run
  bool opens_late = false;          ///< a member may run for a while before it opens the group
  bool begins_late = false;         ///< no member opens the group at first, so the membership may change before then
  bool interrupts_jobs = false;     ///< a process may crash between two disk operations of a worker thread's job
  bool has_exceptions = false;      ///< a state machine may throw once, as if it were out of memory
  bool ends_with_restore = false;   ///< at the end the cluster is lost, and a new one begins with the last backup
  bool quiesces = false;            ///< the group stops its heartbeats while it is idle
  bool bootstraps_with_majority = false;
  bool moves_addresses = false;     ///< members restart at new addresses, one at a time or all at once
  bool moves_group = false;         ///< the groups are placed on changing members, created and deleted
  bool ends_with_recovery = false;  ///< at the end all members but one are lost, and return after its recovery
  bool ends_with_deletion = false;
  bool holds_version = false;     ///< during the faults, so that upgraded members can be rolled back
  bool has_bad_copies = false;    ///< the snapshots and backups of an on-disk state machine may fail or be slow
  bool has_small_disks = false;   ///< at times, a disk has little room beside an on-disk state machine's files
  bool has_slow_network = false;  ///< no faults, and the default limits and timeouts; see run_on_slow_network()
  /// Log2 of the minimum block and chunk size. Lower it only for small states; otherwise snapshots take too long.
  std::uint32_t min_block_bits = 9;
};

/// Derives a plan from `seed`. If `protocol` is nullopt, the seed chooses the protocol too.
[[nodiscard]] Plan draw_plan(std::uint64_t seed, std::optional<v1::Protocol> protocol, std::uint32_t groups);

/// Draws random settings for one process. They may differ between the members of a cluster.
[[nodiscard]] MemberConfig draw_config(const Plan& plan, const v1::Options& options, cluster::ClusterIdentity identity,
                                       sim::Random random);

}  // namespace quorate::library::simulated
