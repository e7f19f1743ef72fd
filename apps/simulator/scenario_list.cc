#include "scenario_list.h"

#include <algorithm>
#include <cstdio>
#include <string>

#include "server/command_line/output.h"
#include "simulated_protocols.h"
#include "simulator/scenarios/catalogue.h"

namespace quorate {
namespace {

bool is_wanted(const EmbeddedText& scenario, std::string_view protocol) {
  return protocol.empty() ? find_simulated(scenario.folder) != nullptr : scenario.folder == protocol;
}

}  // namespace

int list_scenarios(std::string_view protocol) {
  std::size_t width = 0;
  std::size_t protocol_width = 0;
  for (const EmbeddedText& scenario : scenarios::scenario_texts()) {
    if (is_wanted(scenario, protocol)) {
      width = std::max(width, scenario.name.size());
      protocol_width = std::max(protocol_width, scenario.folder.size());
    }
  }
  for (const EmbeddedText& scenario : scenarios::scenario_texts()) {
    if (is_wanted(scenario, protocol)) {
      std::string line(scenario.name);
      line.resize(width + 2, ' ');
      line += scenario.folder;
      line.resize(width + protocol_width + 4, ' ');
      print_line(line + scenarios::title_of(scenario));
    }
  }
  return 0;
}

int play_scenarios(std::string_view name_or_id, std::string_view protocol) {
  std::vector<EmbeddedText> found = scenarios::find_scenarios(name_or_id, protocol);
  if (found.empty()) {
    // Fall back to another protocol's scenario, and run it with `protocol`.
    found = scenarios::find_scenarios(name_or_id);
  }
  std::erase_if(found, [](const auto& scenario) { return find_simulated(scenario.folder) == nullptr; });
  if (found.empty()) {
    std::fprintf(stderr, "quorate sim play: %.*s: no such scenario; see `quorate sim list`\n",
                 static_cast<int>(name_or_id.size()), name_or_id.data());
    return 2;
  }
  bool good = true;
  for (const EmbeddedText& scenario : found) {
    if (found.size() > 1) {
      print_line("==> " + std::string(scenario.name) + ", " + std::string(scenario.folder));
    }
    const std::string_view player = protocol.empty() ? scenario.folder : protocol;
    good = scenarios::play_scenario(*find_simulated(player), scenario, &print_line) && good;
  }
  return good ? 0 : 1;
}

}  // namespace quorate
