#include "usage/report.h"

#include <algorithm>
#include <span>
#include <utility>

namespace quorate::usage {
namespace {

bool includes(const Row& outer, const Row& inner) {
  return &outer != &inner && !outer.is_key && inner.name.starts_with(outer.name);
}

/// In the order of ranks_before().
std::vector<const Row*> notable_rows(const Report& report, Measure measure) {
  std::vector<const Row*> rows;
  for (const Row& row : report.rows) {
    const bool is_directory = !row.is_key && !row.name.empty() && is_separator(row.name.back());
    const std::uint64_t value = row.size.of(measure);
    if (value > 0 && (is_directory || value >= report.total.of(measure) / 100)) {
      rows.push_back(&row);
    }
  }
  std::ranges::sort(rows, [measure](const Row* one, const Row* other) { return ranks_before(*one, *other, measure); });
  return rows;
}

/// A row precedes those that it includes, because it is at least as large, and its name sorts first.
void append_lines(std::vector<const Row*> rows, std::size_t depth, std::vector<Line>& lines) {
  while (!rows.empty()) {
    const Row& first = *rows.front();
    lines.push_back({first, depth});
    std::vector<const Row*> inner;
    std::vector<const Row*> others;
    for (const Row* row : std::span(rows).subspan(1)) {
      (includes(first, *row) ? inner : others).push_back(row);
    }
    append_lines(std::move(inner), depth + 1, lines);
    rows = std::move(others);
  }
}

}  // namespace

void Report::add(const Page& page) {
  Ranking ranking;
  for (Row& row : rows) {
    ranking.add(std::move(row));
  }
  for (const Row& row : page.rows) {
    ranking.add(row);
  }
  rows = ranking.take();
  total = page.tally.total;
  coverage.recent_seconds = std::min(coverage.recent_seconds, page.coverage.recent_seconds);
  coverage.is_recent_estimated |= page.coverage.is_recent_estimated;
  coverage.is_restricted |= page.coverage.is_restricted;
}

std::vector<Line> outline(const Report& report, Measure measure, std::size_t limit) {
  std::vector<const Row*> rows = notable_rows(report, measure);
  rows.resize(std::min(rows.size(), limit));
  std::vector<Line> lines;
  append_lines(std::move(rows), 0, lines);
  return lines;
}

const Row* main_row(const Report& report, Measure measure) {
  const std::vector<const Row*> rows = notable_rows(report, measure);
  const std::uint64_t total = report.total.of(measure);
  const Row* chosen = rows.empty() ? nullptr : rows.front();
  for (const Row* part : rows) {
    if (!includes(*chosen, *part)) {
      continue;
    }
    // This is the largest part of the chosen row. A row with nearly everything says little, so a smaller part will do.
    const std::uint64_t value = part->size.of(measure);
    const bool is_large = value >= total / (chosen->size.of(measure) >= total / 10 * 9 ? 10 : 3);
    const auto is_similar_key = [&](const Row* other) {
      return other != part && other->is_key && includes(*chosen, *other) && other->size.of(measure) > value / 2;
    };
    if (!is_large || (part->is_key && std::ranges::any_of(rows, is_similar_key))) {
      break;
    }
    chosen = part;
  }
  return chosen;
}

}  // namespace quorate::usage
