#include "simulator/world/membership_tracker.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::sim {
namespace {

using Versions = MembershipTracker::Versions;

consensus::Membership membership_in(ByteView payload) {
  std::optional<consensus::Configuration> configuration = consensus::decode_configuration(payload);
  QUORATE_ASSERT(configuration.has_value(), "a core writes configurations that decode");
  return std::move(configuration->membership);
}

/// Removes the membership at this index.
void erase_at(Versions& versions, LogIndex index) {
  const auto at = std::ranges::find(versions, index, [](const auto& version) { return version.id.index; });
  if (at != versions.end() && at != versions.begin()) {
    versions.erase(at);
  }
}

void put(Versions& versions, const consensus::Entry& entry) {
  erase_at(versions, entry.id.index);
  if (entry.kind == consensus::EntryKind::configuration) {
    const auto later =
        std::ranges::find_if(versions, [&entry](const auto& version) { return version.id.index > entry.id.index; });
    versions.insert(later, {entry.id, membership_in(entry.payload.view())});
  }
}

/// Records that the log now begins after `id`, with `membership` in force. Later memberships are kept only if
/// `keeps_later` is set.
void begin_behind(Versions& versions, EntryId id, const consensus::Membership& membership, bool keeps_later) {
  std::erase_if(versions, [&](const auto& version) { return version.id.index <= id.index || !keeps_later; });
  versions.insert(versions.begin(), {id, membership});
}

}  // namespace

void MembershipTracker::start(const ReplicaId& replica, const consensus::PersistedState& state,
                              const consensus::Membership& first) {
  Versions& versions = logs_[replica];
  const bool is_bootstrapped = state.membership.all_nodes().empty();
  versions = {{state.discarded, is_bootstrapped ? first : state.membership}};
  for (const consensus::PersistedState::Slot& slot : state.log) {
    if (slot.kind == consensus::EntryKind::configuration) {
      versions.push_back({slot.id, membership_in(slot.payload.view())});
    }
  }
}

void MembershipTracker::apply(const consensus::Persist& persist, Versions& versions) {
  for (const consensus::PersistOp& op : persist.ops) {
    if (const auto* entry = std::get_if<consensus::Put>(&op)) {
      put(versions, entry->entry);
    } else if (const auto* cut = std::get_if<consensus::TruncateFrom>(&op)) {
      const auto from =
          std::ranges::find_if(versions, [cut](const Version& version) { return version.id.index >= cut->index; });
      versions.erase(std::max(from, std::next(versions.begin())), versions.end());
    } else if (const auto* discard = std::get_if<consensus::DiscardBelow>(&op)) {
      begin_behind(versions, discard->id, discard->membership, true);
    } else if (const auto* reset = std::get_if<consensus::ResetTo>(&op)) {
      begin_behind(versions, reset->snapshot, reset->membership, reset->keeps_later);
    }
  }
}

std::optional<MembershipTracker::Version> MembershipTracker::new_latest(const ReplicaId& replica,
                                                                        const consensus::Persist& persist) const {
  const Versions& before = of(replica);
  const LogIndex latest = before.back().id.index;
  const bool may_change = std::ranges::any_of(persist.ops, [latest](const consensus::PersistOp& op) {
    const auto* entry = std::get_if<consensus::Put>(&op);
    const auto* cut = std::get_if<consensus::TruncateFrom>(&op);
    if (entry != nullptr &&
        (entry->entry.kind == consensus::EntryKind::configuration || entry->entry.id.index <= latest)) {
      return true;
    }
    return (cut != nullptr && cut->index <= latest) || std::holds_alternative<consensus::ResetTo>(op);
  });
  if (!may_change) {
    return std::nullopt;  // the usual case
  }
  Versions after = before;
  apply(persist, after);
  return after.back().id == before.back().id ? std::nullopt : std::optional(after.back());
}

const MembershipTracker::Version& MembershipTracker::in_force_at(const ReplicaId& replica, LogIndex index) const {
  const Versions& versions = of(replica);
  const auto later =
      std::ranges::find_if(versions, [index](const Version& version) { return version.id.index > index; });
  return later == versions.begin() ? versions.front() : *std::prev(later);
}

}  // namespace quorate::sim
