#pragma once
// The part of a leader's state that all protocols have. Each protocol adds follower progress and the leader's pending
// writes.
//
// A value inside a core.

#include <algorithm>
#include <cstdint>
#include <optional>

#include "base/hash.h"
#include "base/ids.h"
#include "consensus/leadership/read_queue.h"

namespace quorate::consensus {

/// A leadership transfer in progress.
struct Transfer {
  NodeId to;
  std::uint64_t ticks_left = 0;  ///< heartbeat intervals until the leader aborts the transfer
  bool notified = false;         ///< the target was told to campaign
};

struct LeaderState {
  WriteSeq oldest_write;  ///< the leader's oldest write that was not durable at the last regular heartbeat
  std::uint64_t disk_stall_ticks =
      0;                              ///< regular heartbeats that count toward a transfer, since `oldest_write` changed
  LogIndex last_in_early_stall;       ///< the last index when `oldest_write` had stalled for half an election timeout
  std::uint64_t round = 0;            ///< the last heartbeat round sent
  std::uint64_t confirmed_round = 0;  ///< the last round that a quorum has acknowledged
  std::uint64_t confirmed_at_tick = 0;  ///< confirmed_round at the last regular heartbeat
  std::uint64_t silent_ticks = 0;       ///< regular heartbeats in a row without a confirmed round
  ReadQueue reads;
  std::optional<Transfer> transfer;
  /// The commit index for which the timer for delayed commit notifications was armed. None while that timer is off.
  LogIndex notice_for;
  /// Payload bytes appended since the last deferred batch. Followers that were not in the last commit's quorum get
  /// their entries in such batches (deferred_appends.h).
  std::size_t deferred_bytes = 0;
  std::uint64_t recent_commits = 0;  ///< increases with each commit, and is halved with each regular heartbeat

  void hash_into(Hasher& hasher, WriteSeq durable) const {
    hasher.add(oldest_write > durable ? oldest_write.value() - durable.value() : 0);
    hasher.add(last_in_early_stall);
    for (const std::uint64_t number :
         {disk_stall_ticks, round, confirmed_round, confirmed_at_tick, silent_ticks, notice_for.value()}) {
      hasher.add(number);
    }
    hasher.add(std::uint64_t{deferred_bytes} | recent_commits << 56);
    reads.hash_into(hasher);
    if (transfer) {
      hasher.add(transfer->to);
      hasher.add(transfer->ticks_left * 2 + (transfer->notified ? 1 : 0));
    }
  }
};

}  // namespace quorate::consensus
