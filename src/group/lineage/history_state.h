#pragma once
// The state of the history on a node's own disk. README.md has the diagram.
//
// Invariants:
// 1. A repair ends only when the log frames that it has written are durable, or when all of its provers have diverged.
// 2. No input ends a quarantine.
// 3. A restart resumes the stored state, except that `syncing` returns to the repair.
// Values and pure functions. HistoryGuard keeps the state, and supplies the inputs.

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "net/peer/handshake.h"

namespace quorate::group {

/// The tag of a HistoryState.
enum class HistoryStage : std::uint8_t { sound, rebuilding, rolled_back, syncing, quarantined };

/// The reasons why a disk needs a repair. See the same fields of peer::DiskState.
struct RepairReasons {
  std::vector<NodeId> provers{};
  bool may_lack_groups = false;
};

/// The disk is not known to have lost anything.
struct SoundDisk {
  static constexpr HistoryStage kStage = HistoryStage::sound;
};
/// The log has lost frames, through damage or a rejoin. The node may lack whole groups.
struct RebuildingDisk {
  static constexpr HistoryStage kStage = HistoryStage::rebuilding;
};
/// At least one peer has proved a rollback, and the replicas recover from it.
struct RolledBackDisk {
  static constexpr HistoryStage kStage = HistoryStage::rolled_back;
  RepairReasons reasons;
};
/// All replicas are repaired, but a crash would still undo that.
struct SyncingDisk {
  static constexpr HistoryStage kStage = HistoryStage::syncing;
  RepairReasons reasons;
  std::uint64_t frames = 0;  ///< the repair ends when so many log frames are durable
};
/// Another history or other data has prevailed. The node has no link, and runs no replica.
struct QuarantinedDisk {
  static constexpr HistoryStage kStage = HistoryStage::quarantined;
  RepairReasons reasons;  ///< of an unfinished repair, which a rejoin resumes
  peer::Divergence divergence;
};
using HistoryState = std::variant<SoundDisk, RebuildingDisk, RolledBackDisk, SyncingDisk, QuarantinedDisk>;

/// A peer has seen a state that this disk lacks.
struct RollbackProved {
  NodeId prover;
};
/// A peer has forked or is quarantined, so its proof no longer counts.
struct PeerDiverged {
  NodeId peer;
};
/// The node runs all of its groups, and each is repaired.
struct GroupsRepaired {
  std::uint64_t added_frames = 0;
};
struct LogSynced {
  std::uint64_t durable_frames = 0;
};
/// A quorum has another history, or other data.
struct Outvoted {
  peer::Divergence divergence;
};
using HistoryInput = std::variant<RollbackProved, PeerDiverged, GroupsRepaired, LogSynced, Outvoted>;

/// The state after `input`. An input that does not concern the state changes nothing.
[[nodiscard]] HistoryState next_state(const HistoryState& state, const HistoryInput& input);
/// True for the arrows of the diagram. next_state() asserts it.
[[nodiscard]] bool is_legal_transition(HistoryStage from, HistoryStage to);

/// The rule for forks: a node stops when a forked peer claims a leader. It goes on only if it has a leader too (`own`),
/// and only the peer's disk was rolled back. So of two sides that meet, at most one serves.
[[nodiscard]] bool must_give_way(const std::optional<peer::QuorumClaim>& own, const peer::QuorumClaim& claim);

[[nodiscard]] HistoryStage stage_of(const HistoryState& state);
[[nodiscard]] RepairReasons reasons_of(const HistoryState& state);

/// The state in which a node starts. With `is_forced`, the operator has declared this disk to be the whole history.
[[nodiscard]] HistoryState load_history_state(const peer::DiskState& disk, bool is_forced);
/// Sets the fields that load_history_state() reads.
void store_history_state(const HistoryState& state, peer::DiskState& disk);

}  // namespace quorate::group
