#include "group/lineage/history_state.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/match.h"

namespace quorate::group {
namespace {

/// The state in which the repair for these reasons begins.
HistoryState state_for(RepairReasons reasons) {
  if (!reasons.provers.empty()) {
    return RolledBackDisk{std::move(reasons)};
  }
  if (reasons.may_lack_groups) {
    return RebuildingDisk();
  }
  return SoundDisk();
}

/// A new prover also interrupts the sync, because the repair has not considered its logs.
HistoryState state_after(const HistoryState& state, const RollbackProved& input) {
  RepairReasons reasons = reasons_of(state);
  const bool is_known = std::ranges::count(reasons.provers, input.prover) != 0;
  if (is_known || reasons.provers.size() == peer::DiskState::kMaxProvers) {
    return state;
  }
  reasons.provers.push_back(input.prover);
  return RolledBackDisk{std::move(reasons)};
}

/// The writes that such a prover misses here belong to its own branch. Waiting for it would stop the majority.
HistoryState state_after(const HistoryState& state, const PeerDiverged& input) {
  RepairReasons reasons = reasons_of(state);
  std::erase(reasons.provers, input.peer);
  HistoryState remaining = state_for(reasons);
  const auto* const syncing = std::get_if<SyncingDisk>(&state);
  if (syncing != nullptr && stage_of(remaining) != HistoryStage::sound) {
    return SyncingDisk{std::move(reasons), syncing->frames};
  }
  return remaining;
}

HistoryState state_after(const HistoryState& state, const GroupsRepaired& input) {
  if (stage_of(state) == HistoryStage::rebuilding || stage_of(state) == HistoryStage::rolled_back) {
    return SyncingDisk{reasons_of(state), input.added_frames};
  }
  return state;
}

HistoryState state_after(const HistoryState& state, const LogSynced& input) {
  const auto* const syncing = std::get_if<SyncingDisk>(&state);
  if (syncing != nullptr && input.durable_frames >= syncing->frames) {
    return SoundDisk();
  }
  return state;
}

HistoryState state_after(const HistoryState& state, const Outvoted& input) {
  return QuarantinedDisk{reasons_of(state), input.divergence};
}

}  // namespace

HistoryState next_state(const HistoryState& state, const HistoryInput& input) {
  const HistoryStage from = stage_of(state);
  if (from == HistoryStage::quarantined) {
    return state;
  }
  HistoryState next = std::visit([&state](const auto& one) { return state_after(state, one); }, input);
  const HistoryStage to = stage_of(next);
  QUORATE_ASSERT(to == from || is_legal_transition(from, to), "the history's state follows its diagram",
                 static_cast<std::uint64_t>(from), static_cast<std::uint64_t>(to));
  return next;
}

bool is_legal_transition(HistoryStage from, HistoryStage to) {
  using enum HistoryStage;
  switch (from) {
    case sound: return to == rolled_back || to == quarantined;
    case rebuilding: return to == rolled_back || to == syncing || to == quarantined;
    case rolled_back: return to == sound || to == rebuilding || to == syncing || to == quarantined;
    case syncing: return to == sound || to == rolled_back || to == quarantined;
    case quarantined: return false;
  }
  return false;
}

bool must_give_way(const std::optional<peer::QuorumClaim>& own, const peer::QuorumClaim& claim) {
  return !own || !own->is_intact || claim.is_intact;
}

HistoryStage stage_of(const HistoryState& state) {
  return std::visit([](const auto& one) { return one.kStage; }, state);
}

RepairReasons reasons_of(const HistoryState& state) {
  return std::visit(Match{[](const SoundDisk&) { return RepairReasons(); },
                          [](const RebuildingDisk&) { return RepairReasons{.may_lack_groups = true}; },
                          [](const auto& other) { return other.reasons; }},
                    state);
}

HistoryState load_history_state(const peer::DiskState& disk, bool is_forced) {
  if (is_forced) {
    return state_for({.may_lack_groups = disk.may_lack_groups});
  }
  RepairReasons reasons{disk.provers, disk.may_lack_groups};
  if (disk.quarantine) {
    return QuarantinedDisk{std::move(reasons), *disk.quarantine};
  }
  return state_for(std::move(reasons));
}

void store_history_state(const HistoryState& state, peer::DiskState& disk) {
  RepairReasons reasons = reasons_of(state);
  disk.provers = std::move(reasons.provers);
  disk.may_lack_groups = reasons.may_lack_groups;
  disk.quarantine.reset();
  if (const auto* const quarantined = std::get_if<QuarantinedDisk>(&state)) {
    disk.quarantine = quarantined->divergence;
  }
}

}  // namespace quorate::group
