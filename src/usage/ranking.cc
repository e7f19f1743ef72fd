#include "usage/ranking.h"

#include <algorithm>
#include <numeric>
#include <tuple>
#include <utility>

namespace quorate::usage {

bool ranks_before(const Row& one, const Row& other, Measure measure) {
  if (const std::uint64_t mine = one.size.of(measure), theirs = other.size.of(measure); mine != theirs) {
    return mine > theirs;
  }
  return std::tie(one.name, one.is_key) < std::tie(other.name, other.is_key);
}

void Ranking::add(Row row) {
  if (!admits(row.size)) {
    return;
  }
  rows_.push_back(std::move(row));
  if (rows_.size() > (kMeasures.size() + 1) * kRows) {
    drop_small_rows();
  }
}

std::vector<Row> Ranking::take() {
  drop_small_rows();
  return std::exchange(rows_, {});
}

void Ranking::drop_small_rows() {
  if (rows_.size() <= kRows) {
    return;
  }
  std::vector<std::size_t> order(rows_.size());
  std::ranges::iota(order, std::size_t{0});
  std::vector<bool> is_kept(rows_.size());
  for (const Measure measure : kMeasures) {
    std::ranges::nth_element(order, order.begin() + (kRows - 1), [&](std::size_t one, std::size_t other) {
      return ranks_before(rows_[one], rows_[other], measure);
    });
    bars_[std::to_underlying(measure)] = rows_[order[kRows - 1]].size.of(measure);
    for (std::size_t i = 0; i < kRows; ++i) {
      if (rows_[order[i]].size.of(measure) > 0) {
        is_kept[order[i]] = true;
      }
    }
  }
  std::vector<Row> kept;
  for (std::size_t i = 0; i < rows_.size(); ++i) {
    if (is_kept[i]) {
      kept.push_back(std::move(rows_[i]));
    }
  }
  rows_ = std::move(kept);
}

}  // namespace quorate::usage
