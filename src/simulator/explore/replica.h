#pragma once
// One replica of an explored cluster: its core, its durable and unsynced disk content, and the effects that wait for
// the disk.
//
// Invariants:
//   1. A replica never changes after seal(); a step makes a new one.
//   2. Replicas that behave alike have equal hashes.
//   3. `unconfirmed` has the writes between `durable` and `written`, in order.
// Owned by a StepTable, which stores equal replicas once.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/hash.h"
#include "consensus/contract/core.h"
#include "consensus/contract/executor.h"

namespace quorate::explore {

/// A replica's log, hard state and cells.
struct Disk {
  Buffer state;
  std::vector<consensus::Entry> log;    ///< log index i is at position i - 1; an entry without an index is a hole
  std::map<std::string, Buffer> cells;  ///< each cell's stored state, by key

  /// The entries that the replica's log held before the replica was removed and re-added without a log. It may have
  /// acknowledged them.
  std::vector<EntryId> removed;

  void apply(const consensus::Persist& write);
  [[nodiscard]] const consensus::Entry* find(LogIndex index) const;
  [[nodiscard]] bool has(EntryId id) const;
  void hash_into(Hasher& hasher) const;
};

struct Replica {
  NodeId id;
  Incarnation incarnation;
  std::unique_ptr<consensus::Core> core;
  consensus::Executor executor;
  Disk durable;
  Disk written;  ///< the durable content and all later writes
  std::vector<consensus::Persist> unconfirmed;
  bool disk_hangs = false;  ///< new writes stay unsynced until the node crashes
  std::uint8_t timers = 0;  ///< one bit per armed TimerKind
  LogIndex commit;
  std::map<std::string, std::string> decided;  ///< cells that this incarnation knows as decided
  std::uint64_t hash = 0;                      ///< the hash of all fields above
  consensus::Role role = consensus::Role::follower;
  /// A measure of the replica's progress, which orders the search. Most steps increase it.
  std::uint32_t rank = 0;

  [[nodiscard]] Replica copy() const;
  /// Computes the derived fields `hash`, `role` and `rank`. `round` is the number of election rounds so far.
  void seal(std::uint64_t round);
  [[nodiscard]] bool is_armed(consensus::TimerKind kind) const {
    return (timers >> static_cast<unsigned>(kind) & 1U) != 0;
  }
  void arm(consensus::TimerKind kind, bool on);
};

/// A message with the entries that were attached when it was sent.
struct Packet {
  NodeId from;
  NodeId to;
  Buffer message;
  std::vector<consensus::Entry> entries;
  std::uint64_t hash = 0;

  void seal();
};

[[nodiscard]] std::uint64_t hash_of(const consensus::Entry& entry);

}  // namespace quorate::explore
