#include "simulator/sim/faults/voter_changes.h"

#include <algorithm>
#include <variant>

#include "consensus/contract/membership_codec.h"

namespace quorate::sim {
namespace {

VoterChanges::Members all_voters_of(const consensus::Membership& membership) {
  VoterChanges::Members voters(membership.voters.begin(), membership.voters.end());
  voters.insert(membership.outgoing_voters.begin(), membership.outgoing_voters.end());
  return voters;
}

}  // namespace

VoterChanges::VoterChanges(const Cluster& cluster) {
  for (const Server* member : cluster.members()) {
    for (const GroupId group : member->host().groups()) {
      voters_[{member->id().value(), group}] = all_voters_of(member->host().status(group).membership);
    }
  }
}

bool VoterChanges::has_unknown_voter(const Members& intact, const Members& reachable) const {
  return std::ranges::any_of(changes_, [&](const auto& one) {
    const Change& change = one.second;
    const auto is_at_risk = [&](NodeId voter) {
      return !change.before.contains(voter) && intact.contains(voter) && change.holders.contains(voter);
    };
    const auto is_witness = [&](NodeId holder) {
      return intact.contains(holder) && (change.before.contains(holder) || reachable.contains(holder));
    };
    return std::ranges::any_of(change.after, is_at_risk) && std::ranges::none_of(change.holders, is_witness);
  });
}

void VoterChanges::on_core_start(const ReplicaId& replica, const consensus::CoreConfig& /*config*/,
                                 const consensus::PersistedState& /*state*/) {
  unsynced_.erase(replica);
}

void VoterChanges::on_core_effect(const ReplicaId& replica, const consensus::Effect& effect,
                                  const consensus::Core& core) {
  if (std::holds_alternative<consensus::RoleChanged>(effect)) {
    voters_[replica] = all_voters_of(core.status().membership);
  }
  const auto* const write = std::get_if<consensus::Persist>(&effect);
  if (write == nullptr) {
    return;
  }
  for (const consensus::PersistOp& op : write->ops) {
    const auto* const put = std::get_if<consensus::Put>(&op);
    if (put != nullptr && put->entry.kind == consensus::EntryKind::configuration) {
      on_configuration(replica, put->entry, core, write->write_seq);
    } else if (const auto* const reset = std::get_if<consensus::ResetTo>(&op)) {
      for (auto& [place, change] : changes_) {
        if (std::get<GroupId>(place) == replica.group && std::get<LogIndex>(place) <= reset->snapshot.index) {
          unsynced_[replica].emplace_back(write->write_seq, &change);
        }
      }
    }
  }
}

void VoterChanges::on_configuration(const ReplicaId& replica, const consensus::Entry& entry,
                                    const consensus::Core& core, WriteSeq write_seq) {
  const std::tuple place(replica.group, entry.id.index, entry.id.term);
  const Members after = all_voters_of(consensus::decode_configuration(entry.payload.view())->membership);
  const Members before = std::exchange(voters_[replica], after);
  if (before != after && core.status().role == consensus::Role::leader) {
    changes_.try_emplace(place, Change{before, after});
  }
  if (const auto change = changes_.find(place); change != changes_.end()) {
    unsynced_[replica].emplace_back(write_seq, &change->second);
  }
}

void VoterChanges::on_core_durable(const ReplicaId& replica, WriteSeq write_seq) {
  auto& writes = unsynced_[replica];
  for (; !writes.empty() && writes.front().first <= write_seq; writes.erase(writes.begin())) {
    writes.front().second->holders.insert(replica.id());
  }
}

}  // namespace quorate::sim
