#pragma once
// Tables in the output of commands. Each cell passes terminal_text().

#include <string>
#include <vector>

namespace quorate {

/// Formats a table. Each column is as wide as its widest cell. The first row is the header.
[[nodiscard]] std::string table_of(std::vector<std::vector<std::string>> rows);

}  // namespace quorate
