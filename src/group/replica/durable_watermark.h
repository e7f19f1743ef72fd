#pragma once
// The highest index up to which a replica's log is durable in its current form: no unconfirmed write touches an index
// up to there.
//
// Using the last index of the last confirmed write would be wrong, because a later write may have replaced entries
// below it. The new entries may already be committed by other nodes and applied here, but must not reach the engine
// before the local log has them.
// Invariant: every applied index up to limit() is durable in the local log, with the content that was applied. Owned by
// the replica's runtime, on the node's loop.

#include <algorithm>
#include <cstdint>
#include <limits>

#include "base/assert.h"
#include "base/fifo.h"
#include "base/ids.h"

namespace quorate::group {

class DurableWatermark {
 public:
  /// Records an unconfirmed write whose lowest changed index is `lowest`. `write_seq` must increase from call to call.
  void on_write(WriteSeq write_seq, LogIndex lowest) {
    QUORATE_ASSERT(unconfirmed_.empty() || write_seq > unconfirmed_.back().write_seq, "writes are numbered in order",
                   write_seq);
    unconfirmed_.push_back({write_seq, lowest});
  }

  void on_durable(WriteSeq write_seq) {
    while (!unconfirmed_.empty() && unconfirmed_.front().write_seq <= write_seq) {
      unconfirmed_.pop_front();
    }
  }

  void release_buffers() {
    if (unconfirmed_.empty()) {
      unconfirmed_ = {};
    }
  }

  /// The log index just below the lowest one that any unconfirmed write changes.
  [[nodiscard]] LogIndex limit() const {
    LogIndex lowest(std::numeric_limits<std::uint64_t>::max());
    for (const Write& write : unconfirmed_) {
      lowest = std::min(lowest, write.lowest);
    }
    return lowest.previous();
  }

 private:
  struct Write {
    WriteSeq write_seq;
    LogIndex lowest;
  };
  Fifo<Write> unconfirmed_;
};

}  // namespace quorate::group
