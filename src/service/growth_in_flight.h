#pragma once
// The bytes that a leader's commands will add to the state, from their proposal until they are applied.
//
// Proposals are appended in order, so their log indexes are known in advance. A membership change in between only
// releases some commands one entry early. After a dropped proposal the count must be restarted.
// Owned by the WriteRouter, on the loop.

#include <algorithm>
#include <cstdint>

#include "base/fifo.h"
#include "base/ids.h"

namespace quorate::service {

struct Growth {
  std::uint64_t sent_bytes = 0;    ///< data in the command itself
  std::uint64_t copied_bytes = 0;  ///< stored data that is stored again; the limits of the log do not cover it

  [[nodiscard]] std::uint64_t bytes() const { return sent_bytes + copied_bytes; }
};

class GrowthInFlight {
 public:
  /// `last`: the end of the log. The growth of the entries up to there is unknown.
  explicit GrowthInFlight(LogIndex last = {}) : unknown_until_(last), last_(last) {}

  void add(Growth growth) {
    last_ = std::max(last_, applied_).next();
    if (growth.bytes() > 0) {
      commands_.push_back({last_, growth});
      total_ = {total_.sent_bytes + growth.sent_bytes, total_.copied_bytes + growth.copied_bytes};
    }
  }
  void release(LogIndex applied) {
    for (applied_ = applied; !commands_.empty() && commands_.front().index <= applied; commands_.pop_front()) {
      total_.sent_bytes -= commands_.front().growth.sent_bytes;
      total_.copied_bytes -= commands_.front().growth.copied_bytes;
    }
  }

  /// The index of the last proposal.
  [[nodiscard]] LogIndex last() const { return last_; }
  [[nodiscard]] Growth total() const { return total_; }
  /// False while there are unapplied entries that total() does not include.
  [[nodiscard]] bool is_complete() const { return applied_ >= unknown_until_; }
  /// The largest Growth::sent_bytes of one command. Takes linear time.
  [[nodiscard]] std::uint64_t max_sent_bytes() const {
    std::uint64_t max = 0;
    for (std::size_t i = 0; i < commands_.size(); ++i) {
      max = std::max(max, commands_[i].growth.sent_bytes);
    }
    return max;
  }

 private:
  struct Proposed {
    LogIndex index;
    Growth growth;
  };

  LogIndex unknown_until_;
  LogIndex last_;
  LogIndex applied_;
  Fifo<Proposed> commands_;
  Growth total_;
};

}  // namespace quorate::service
