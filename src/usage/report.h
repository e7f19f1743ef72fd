#pragma once
// The result of a whole scan, and the choice of what to show of it. Pure functions and value types.

#include <cstddef>
#include <vector>

#include "usage/messages.h"

namespace quorate::usage {

struct Report {
  Size total{};
  std::vector<Row> rows{};  ///< see Ranking::take()
  Coverage coverage{};

  /// Pages must be added in the order of the scan.
  void add(const Page& page);
};

struct Line {
  Row row{};
  std::size_t depth = 0;  ///< the number of lines above that include this one
};

/// The `limit` largest rows. Each is followed by the rows that it includes. Single keys and prefixes without a
/// separator are left out if they have less than 1% of the total.
[[nodiscard]] std::vector<Line> outline(const Report& report, Measure measure, std::size_t limit);

/// The most specific row that explains much of the total, or else the largest one. Null if no row stands out.
[[nodiscard]] const Row* main_row(const Report& report, Measure measure);

}  // namespace quorate::usage
