#pragma once
// Tracks the content of every replica's log, as its core wrote it, and how much of it is durable. Invariants that
// compare nodes use it.
//
// It also remembers every value that any replica ever wrote, by index and term.
//
// Invariants:
//   1. A slot is durable if the last write to it is durable.
//   2. The log of a dead replica is kept; its next incarnation starts with the recovered log.
//   3. Everything at or below `base` is durable in the replica's records.
// Owned by a run.

#include <deque>
#include <map>
#include <set>
#include <tuple>

#include "simulator/world/observed_core.h"

namespace quorate::sim {

class LogTracker {
 public:
  void start(const ReplicaId& replica, const consensus::PersistedState& state);
  void write(const ReplicaId& replica, const consensus::Persist& persist);
  void confirm(const ReplicaId& replica, WriteSeq write_seq) { logs_[replica].durable = write_seq; }

  /// The term of the entry at `index` in the replica's log. None if there is no entry, or if the log begins after it.
  [[nodiscard]] Term term_at(const ReplicaId& replica, LogIndex index) const;
  /// The last entry of the replica's log, durable or not.
  [[nodiscard]] EntryId last_of(const ReplicaId& replica) const;
  /// The index before the first entry of the log.
  [[nodiscard]] LogIndex base_of(const ReplicaId& replica) const;
  /// A hash of the content of the entry `id` in the group's logs; 0 if no replica has written that entry.
  [[nodiscard]] std::uint64_t value_of(GroupId group, EntryId id) const;
  /// The hash that value_of() returns for this entry once it is written.
  [[nodiscard]] static std::uint64_t value_of(const consensus::Entry& entry);
  /// True if a crash now could not remove the entry `id` from the replica.
  [[nodiscard]] bool has_durably(const ReplicaId& replica, EntryId id) const;
  /// True if the replica had the entry durably, but lost it to disk damage. It may have acknowledged the entry before
  /// that.
  [[nodiscard]] bool has_lost(const ReplicaId& replica, EntryId id) const {
    const auto discarded = lost_discarded_.find(replica);
    return lost_.contains({replica, id.index, id.term}) ||
           (discarded != lost_discarded_.end() && id.index <= discarded->second);
  }
  /// The last write of the replica's hard state, if it is not durable yet; else none.
  [[nodiscard]] WriteSeq unsynced_state(const ReplicaId& replica) const;

 private:
  struct Slot {
    Term term;           ///< none if the log has no entry at this index
    WriteSeq write_seq;  ///< the write that stored the entry; none for a recovered entry
  };
  struct Log {
    EntryId base;
    std::deque<Slot> slots;  ///< starts with the entry after `base`
    WriteSeq state;
    WriteSeq durable;
  };

  [[nodiscard]] const Slot* find(const ReplicaId& replica, LogIndex index) const;

  void record_lost_entries(const ReplicaId& replica, const Log& before);

  std::map<ReplicaId, Log> logs_;
  std::set<std::tuple<ReplicaId, LogIndex, Term>> lost_;
  /// For each replica that lost its log to damage: the index up to which that log had been compacted. The entries up to
  /// that index were committed.
  std::map<ReplicaId, LogIndex> lost_discarded_;
  std::map<std::tuple<GroupId, LogIndex, Term>, std::uint64_t> values_;
};

}  // namespace quorate::sim
