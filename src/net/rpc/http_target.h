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

/// The page of the running cluster (src/server/ui) and everything below it: it has its own rules for browsers.
inline constexpr std::string_view kClusterPage = "/ui";
[[nodiscard]] bool is_for_cluster_page(std::string_view target);

}  // namespace quorate::http
