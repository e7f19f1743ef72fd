#include "terminal/table.h"

#include <algorithm>

#include "base/quoting.h"

namespace quorate {

std::string table_of(std::vector<std::vector<std::string>> rows) {
  std::vector<std::size_t> widths(rows[0].size(), 0);
  for (auto& row : rows) {
    for (std::size_t i = 0; i < row.size(); ++i) {
      row[i] = terminal_text(row[i]);
      widths[i] = std::max(widths[i], row[i].size());
    }
  }
  std::string text;
  for (auto& row : rows) {
    for (std::size_t i = 0; i + 1 < row.size(); ++i) {
      row[i].resize(widths[i] + 2, ' ');
      text += row[i];
    }
    text += row.back() + "\n";
  }
  return text;
}

}  // namespace quorate
