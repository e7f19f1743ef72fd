#pragma once
// The largest of any number of rows, by each Measure, in bounded memory. A value type.

#include <array>
#include <cstddef>
#include <vector>

#include "usage/size.h"

namespace quorate::usage {

/// The order of a report: the larger row first, and of equal ones a prefix before its keys.
[[nodiscard]] bool ranks_before(const Row& one, const Row& other, Measure measure);

class Ranking {
 public:
  static constexpr std::size_t kRows = 100;  ///< for each measure

  /// False if add() would drop a row of this size. It is cheap, so ask before building the row.
  [[nodiscard]] bool admits(const Size& size) const {
    return size.bytes() > bars_[0] || size.keys > bars_[1] || size.history_bytes > bars_[2] ||
           size.of(Measure::recent) > bars_[3];
  }
  void add(Row row);
  /// The rows that are among the largest by any measure, in no order. Leaves the ranking without rows.
  [[nodiscard]] std::vector<Row> take();

 private:
  void drop_small_rows();

  std::vector<Row> rows_;
  std::array<std::uint64_t, kMeasures.size()> bars_{};  ///< by Measure: kRows rows have reached this value
};

}  // namespace quorate::usage
