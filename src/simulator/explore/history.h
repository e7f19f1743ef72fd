#pragma once
// The past events that the invariants need in order to check a state: the leaders, decisions and pending reads on the
// path to that state.
//
// A value type. HistoryTable interns each history and assigns it a number.

#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "consensus/contract/entry.h"
#include "simulator/explore/number_map.h"
#include "simulator/explore/permutation.h"

namespace quorate::explore {

struct History {
  /// The first decision at an index, on any node.
  struct Decided {
    consensus::Entry entry;
    Term term;  ///< the term of the replica that decided it first
  };
  struct OpenRead {
    NodeId node;
    RequestId request_id;
    LogIndex must_include;  ///< the highest index decided on any node when the read was requested
  };

  std::vector<Decided> decided;                            ///< log index i is at position i - 1
  std::vector<std::pair<std::string, std::string>> cells;  ///< the decided cells, in the order of decision
  std::vector<std::pair<Term, NodeId>> leaders;            ///< all leaders so far, in ascending term order
  std::vector<OpenRead> reads;

  [[nodiscard]] std::uint64_t hash() const;
  [[nodiscard]] History renamed(const Permutation& names) const;
};

class HistoryTable {
 public:
  HistoryTable() { (void)intern(History()); }

  /// Returns the number of this history, adding it to the table if it is new. The empty history has number 0.
  [[nodiscard]] std::uint32_t intern(History history);
  [[nodiscard]] const History& at(std::uint32_t number) const { return histories_[number]; }
  [[nodiscard]] std::size_t size() const { return histories_.size(); }

 private:
  std::deque<History> histories_;
  NumberMap by_hash_;
};

}  // namespace quorate::explore
