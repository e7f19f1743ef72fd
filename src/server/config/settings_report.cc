#include "server/config/settings_report.h"

#include <algorithm>
#include <vector>

#include "base/quoting.h"

namespace quorate::server {
namespace {

std::string assignment_text(const Setting& setting) { return setting.name + "=" + shown_value(setting); }

}  // namespace

std::string settings_table(std::span<const Flag> flags, const ParsedFlags& parsed,
                           std::span<const Setting> of_products) {
  const auto line_of = [](const Setting& setting) {
    return terminal_text(assignment_text(setting) + "  # " + (setting.source.empty() ? "default" : setting.source)) +
           "\n";
  };
  std::vector<Setting> settings = effective_settings(flags, parsed);
  std::ranges::stable_partition(settings, [](const Setting& setting) { return setting.source.empty(); });
  return join(settings, "", [&line_of](const Setting& setting) { return "--" + line_of(setting); }) +
         join(of_products, "", line_of);
}

std::string changed_settings(std::span<const Flag> flags, const ParsedFlags& parsed,
                             std::span<const Setting> of_products) {
  std::vector<Setting> settings = effective_settings(flags, parsed);
  std::erase_if(settings, [flags](const Setting& setting) {
    return setting.source.empty() || is_default(*find_flag(flags, setting.name), setting.value);
  });
  settings.insert(settings.end(), of_products.begin(), of_products.end());
  return join(settings, "; ", assignment_text);
}

}  // namespace quorate::server
