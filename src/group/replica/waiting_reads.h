#pragma once
// The linearizable reads of one replica. All reads of a loop iteration form one round, which shares a single ReadIndex
// request to the core. They are served once this replica has applied the resulting read index (thesis 6.4).
//
// Invariants:
// 1. Every request id given to add() is reported exactly once: served or dropped.
// 2. A round is identified by the request id of its first read, so round ids are as unique as the callers' ids.
// Owned by the replica's runtime, on the node's loop.

#include <optional>
#include <vector>

#include "base/fifo.h"
#include "base/ids.h"

namespace quorate::group {

class WaitingReads {
 public:
  /// The read joins the round that begins at the end of this loop iteration.
  void add(RequestId read) { next_.push_back(read); }

  /// Begins a round with all reads added since the previous round, and returns its id. Returns nullopt if there are no
  /// such reads.
  [[nodiscard]] std::optional<RequestId> begin_round();

  /// Records that the core has confirmed the round, so its reads may be served once `index` is applied. Returns false
  /// if there is no such round.
  [[nodiscard]] bool on_serve(RequestId round, LogIndex index);

  /// Handles a round that the core has dropped, by appending its reads to `out`. Returns false if there is no such
  /// round.
  [[nodiscard]] bool on_dropped(RequestId round, std::vector<RequestId>& out);

  /// Appends to `out` the reads whose index is at or below `applied`, and forgets them.
  void take_served(LogIndex applied, std::vector<RequestId>& out);

  /// Forgets all reads, and appends them to `out`.
  void take_all(std::vector<RequestId>& out);

  /// The number of reads that are neither served nor dropped.
  [[nodiscard]] std::size_t size() const;

  /// Frees the memory that no read uses.
  void release_buffers() {
    if (next_.empty() && rounds_.empty()) {
      *this = WaitingReads();
    }
  }

 private:
  struct Round {
    RequestId request_id;
    std::optional<LogIndex> index;  ///< set once the core has confirmed the round
    std::vector<RequestId> reads;
  };

  [[nodiscard]] Fifo<Round>::iterator find_pending(RequestId round);
  void erase(Fifo<Round>::iterator round);

  std::vector<RequestId> next_;
  Fifo<Round> rounds_;            ///< oldest first
  std::vector<RequestId> spare_;  ///< the vector of a finished round, kept to reuse its memory
};

}  // namespace quorate::group
