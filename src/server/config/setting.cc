#include "server/config/setting.h"

#include <algorithm>

#include "base/text.h"

namespace quorate::server {

std::string shown_value(const Setting& setting) {
  static constexpr std::string_view kEndings[] = {"password", "secret", "superdigest", "cluster-token",
                                                  "discovery-token"};
  const std::string name = lower_case(setting.name);
  const bool is_secret = std::ranges::any_of(kEndings, [&name](std::string_view end) { return name.ends_with(end); });
  return is_secret && !setting.value.empty() ? "(hidden)" : setting.value;
}

}  // namespace quorate::server
