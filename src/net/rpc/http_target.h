#pragma once
// The target of an HTTP request, split into path and query parameters, percent-decoded. Pure.

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::http {

struct Target {
  std::string path;
  std::vector<std::pair<std::string, std::string>> query;  ///< in order, names may repeat

  [[nodiscard]] bool has(std::string_view name) const;
  [[nodiscard]] bool is_true(std::string_view name) const;
  [[nodiscard]] bool has_value(std::string_view name, std::string_view value) const;
};

[[nodiscard]] Target parse_target(std::string_view target);

/// The path prefix of the web UI (src/server/ui), which has its own rules for browser requests.
inline constexpr std::string_view kWebUiPath = "/ui";
[[nodiscard]] bool is_for_web_ui(std::string_view target);

}  // namespace quorate::http
