#include "group/conditions/write_admission.h"

#include <algorithm>

#include "base/assert.h"
#include "consensus/quorum/quorum.h"
#include "group/range_groups.h"

namespace quorate::group {
namespace {

/// A rewrite is charged for the log, the memtable's flush, and the compactions that free the old copy.
constexpr std::uint64_t kCopiesOfARewrite = 4;

/// A key that is the same for the groups that share a ration.
std::uint64_t service_of(GroupId group) { return is_range(group) ? group.value() >> 32 << 32 : group.value(); }

Decision decide_for_node(const NodeCondition& node, WriteKind kind) {
  Decision decision;
  for (const Shortage& shortage : node.shortages()) {
    decision = stricter(decision, decide(shortage, kind));
  }
  return decision;
}

}  // namespace

// ---- rations ------------------------------------------------------------------------------------------------

void WriteAdmission::update(std::optional<std::uint64_t> ration_bytes, const Occupancy& data_memory) {
  ration_bytes_ = ration_bytes.value_or(0);
  data_memory_ = data_memory;
  if (data_memory.pressure < Pressure::exhausted) {
    exhausted_at_bytes_.reset();
  } else if (!exhausted_at_bytes_) {
    exhausted_at_bytes_ = data_memory.used;
  }
  if (!ration_bytes) {
    used_bytes_.clear();
  }
  if (!find_(self_)->is_exhausted()) {
    std::erase_if(used_bytes_, [](const auto& one) {
      return one.first.first == Ration::entries || one.first.first == Ration::chunks;
    });
    drops_data_ = false;
  }
}

void WriteAdmission::tick() {
  ++ticks_;
  for (auto& [key, used] : used_bytes_) {
    const auto [ration, service] = key;
    if (ration == Ration::rewrite || ration == Ration::essential_rewrite) {
      used -= std::min(used, ration_bytes_);  // meanwhile the engine has freed old copies
    }
    // A service that writes little keeps going, as overwrites need no space. Without a quota it stays stopped.
    const bool writes_little = ration == Ration::growth && !is_range(GroupId(service)) && used < ration_bytes_;
    if (writes_little && ticks_ % kTicksOfAGrowthRation == 0) {
      used = 0;
    }
  }
}

Admitted WriteAdmission::charge(Decision decision, RationKey key, std::uint64_t bytes) {
  if (decision.verdict == Verdict::admit) {
    return {};
  }
  std::uint64_t& used = used_bytes_[key];
  if (decision.verdict == Verdict::refuse || used >= ration_bytes_) {
    return std::unexpected(decision.reason);
  }
  used += bytes;
  return {};
}

// ---- whose pressure counts ----------------------------------------------------------------------------------

bool WriteAdmission::has_quorum(const Group& group, const Predicate& counts) const {
  const auto is_counted = [&](NodeId voter) {
    const NodeCondition* const condition = find_(voter);
    return condition != nullptr && counts(voter, *condition);
  };
  const consensus::Membership& members = group.members;
  const auto counted = static_cast<std::size_t>(std::ranges::count_if(members.voters, is_counted));
  return quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, is_counted) &&
         (is_range(group.id) || counted >= min_write_quorum_);
}

/// Then no write adds data, but deletions and elections must still be committed.
bool WriteAdmission::is_needed(const Group& group) const {
  return !has_quorum(
      group, [this](NodeId voter, const NodeCondition& node) { return voter != self_ && !node.is_exhausted(); });
}

std::optional<Decision> WriteAdmission::decide_for_quorum(const Group& group, WriteKind kind) const {
  for (const Verdict verdict : {Verdict::admit, Verdict::ration, Verdict::refuse}) {
    Decision decision;
    const auto agrees = [&](NodeId, const NodeCondition& node) {
      const Decision own = decide_for_node(node, kind);
      // The member with the least pressure is the one that completes the quorum.
      const bool is_reason =
          own.verdict == verdict && (decision.verdict != verdict || own.reason.pressure < decision.reason.pressure);
      if (is_reason) {
        decision = own;
      }
      return own.verdict <= verdict;
    };
    if (has_quorum(group, agrees)) {
      QUORATE_ASSERT(decision.verdict == verdict, "a milder verdict had no quorum", group.id);
      return decision;
    }
  }
  return std::nullopt;
}

/// If most disks are nearly full, the fullest sets the rate. Otherwise it would lose the space to compact.
Decision WriteAdmission::decide_for_fullest_disk(const Group& group, WriteKind kind) const {
  if (has_quorum(group, [](NodeId, const NodeCondition& node) { return is_space_ample(node.disk); })) {
    return {};
  }
  for (const NodeId voter : group.members.voters) {
    if (const NodeCondition* const node = find_(voter); node != nullptr) {
      if (const Decision own = decide({Resource::disk, node->disk.pressure}, kind); own.verdict != Verdict::admit) {
        return {Verdict::ration, {Resource::disk, Pressure::full}};
      }
    }
  }
  return {};
}

// ---- writes of clients --------------------------------------------------------------------------------------

Admitted WriteAdmission::admit_write(const Group& group, WriteKind kind, std::uint64_t bytes) {
  if (kind == WriteKind::essential_rewrite && bytes <= kSmallWriteBytes) {
    return {};  // the heartbeat or the end of a small transaction, whose locks would otherwise block others
  }
  std::optional<Decision> decision = decide_for_quorum(group, kind);
  if (!decision) {
    return {};
  }
  // Until an exhausted leader has given way, it is in every quorum.
  if (const NodeCondition* const leader = find_(group.leader); leader != nullptr && leader->is_exhausted()) {
    decision = stricter(decide_for_node(*leader, kind), *decision);
  }
  if (kind == WriteKind::growth || kind == WriteKind::admitted_growth) {
    // A shared ration stays, because another of its groups may be short of space.
    if (kind == WriteKind::growth && decision->verdict == Verdict::admit && !is_range(group.id)) {
      used_bytes_.erase({Ration::growth, service_of(group.id)});
    }
    return charge(*decision, {Ration::growth, service_of(group.id)}, bytes + kOverheadOfAWriteBytes);
  }
  QUORATE_ASSERT(kind == WriteKind::rewrite || kind == WriteKind::essential_rewrite, "a client's write", group.id);
  return admit_rewrite(kind, stricter(*decision, decide_for_fullest_disk(group, kind)), bytes);
}

Admitted WriteAdmission::admit_rewrite(WriteKind kind, Decision decision, std::uint64_t bytes) {
  if (kind == WriteKind::rewrite) {
    return charge(decision, {Ration::rewrite, 0}, kCopiesOfARewrite * bytes);
  }
  const bool has_full_rate = decision.reason.pressure < Pressure::exhausted;
  return charge(decision, {Ration::essential_rewrite, 0}, has_full_rate ? bytes : kCopiesOfARewrite * bytes);
}

// ---- data from a leader -------------------------------------------------------------------------------------

/// The ration keeps a quiet service up to date, such as the range table that tells this node to delete replicas.
Admitted WriteAdmission::admit_data(const Group& group, const Data& data) {
  const NodeCondition& own = *find_(self_);
  if (!own.is_exhausted()) {
    return {};
  }
  const WriteKind kind = is_needed(group) ? WriteKind::needed_replication : WriteKind::replication;
  if (kind == WriteKind::needed_replication && data.bytes <= kSmallWriteBytes) {
    return {};
  }
  const Decision decision = decide_for_node(own, kind);
  const RationKey key{data.is_snapshot ? Ration::chunks : Ration::entries, service_of(group.id)};
  const Admitted admitted = charge(decision, key, data.bytes);
  if (admitted) {
    return {};
  }
  // Memory comes last in shortages(), so it is the reason only if the other resources admit the data.
  drops_data_ = decision.reason.resource != Resource::memory || !fits_into_memory(group, data);
  return drops_data_ ? admitted : Admitted();
}

/// Unlike a disk, memory is not used up by the bytes of a message, but only by what they add to the data. So overwrites
/// and deletions keep arriving, and a snapshot does once the leader's data has shrunk.
bool WriteAdmission::fits_into_memory(const Group& group, const Data& data) const {
  QUORATE_ASSERT(exhausted_at_bytes_.has_value(), "update() has seen the exhausted memory", group.id);
  if (!data.is_snapshot) {
    return data_memory_.used + data.unsynced_bytes < *exhausted_at_bytes_ + ration_bytes_;
  }
  const NodeCondition* const leader = find_(group.leader);
  return leader != nullptr && leader->data_memory_bytes != 0 &&
         memory_pressure_of(leader->data_memory_bytes, data_memory_.limit, Pressure::none) < Pressure::exhausted;
}

std::uint64_t WriteAdmission::missing_for_snapshot(const Group& group, const DiskState& disk,
                                                   std::uint64_t stored_bytes, std::uint64_t more_bytes) const {
  return missing_for_copy(disk, is_needed(group) ? WriteKind::needed_snapshot : WriteKind::snapshot, stored_bytes,
                          more_bytes);
}

}  // namespace quorate::group
