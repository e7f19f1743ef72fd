#include "play_link.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "simulated_protocols.h"
#include "simulator/play/playground.h"
#include "simulator/scenarios/catalogue.h"

namespace quorate {
namespace {

constexpr std::size_t kMaxWordBytes = 24;

std::vector<std::string_view> parts_of(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    parts.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  return parts;
}

bool is_plain(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' || c == '=';
}

bool parse_begin(std::string_view begin, PlayLink& link) {
  if (begin == "lock" || begin == "ranges") {
    link.kind = begin == "lock" ? PlayLink::Kind::lock : PlayLink::Kind::ranges;
    return link.protocol->name() == (begin == "lock" ? "zab" : "raft");
  }
  const std::vector<std::string_view> parts = parts_of(begin, '-');
  if (const std::optional<std::uint64_t> seed = parse_number(parts[0])) {
    link.seed = *seed;
    link.nodes = parts.size() == 2 ? parse_number(parts[1]).value_or(0) : link.nodes;
    return parts.size() <= 2 && link.nodes >= 1 && link.nodes <= play::Playground::kMaxNodes;
  }
  for (const EmbeddedText& scenario : scenarios::find_scenarios(begin, link.protocol->name())) {
    if (scenario.name == begin) {
      link.scenario = scenario;
    }
  }
  return link.scenario.has_value();
}

}  // namespace

std::optional<PlayLink> parse_play_link(std::string_view text) {
  const std::vector<std::string_view> parts = parts_of(text, '/');
  PlayLink link;
  link.protocol = find_simulated(parts[0]);
  const bool has_all_parts = parts.size() == 2 || parts.size() == 3;  // the actions are optional
  if (link.protocol == nullptr || !has_all_parts || !parse_begin(parts[1], link)) {
    return std::nullopt;
  }
  if (parts.size() == 2 || parts[2].empty()) {
    return link;
  }
  for (const std::string_view action : parts_of(parts[2], ',')) {
    const std::size_t colon = action.find(':');
    const std::optional<std::uint64_t> step = parse_number(action.substr(0, colon));
    if (colon == std::string_view::npos || !step) {
      return std::nullopt;
    }
    const bool is_in_order = link.actions.empty() || *step > link.actions.back().step;
    if (!is_in_order || link.actions.size() == kMaxPlayActions) {
      return std::nullopt;
    }
    std::string command;
    for (const std::string_view word : parts_of(action.substr(colon + 1), '.')) {
      if (word.empty() || word.size() > kMaxWordBytes || !std::ranges::all_of(word, is_plain)) {
        return std::nullopt;
      }
      command += (command.empty() ? "" : " ") + std::string(word);
    }
    link.actions.push_back({*step, std::move(command)});
  }
  return link;
}

}  // namespace quorate
