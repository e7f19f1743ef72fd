#include "server/command_line/usage.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "base/text.h"
#include "consensus/protocols/protocols.h"
#include "server/command_line/completion.h"
#include "server/command_line/manual.h"
#include "server/command_line/output.h"

namespace quorate {

std::string Parameter::title() const {
  return (letter.empty() ? "" : letter + ", ") + name + (value.empty() ? "" : " " + value);
}

std::string Parameter::text() const {
  return description + (default_text.empty() ? "" : " (default: " + default_text + ")") +
         (variable.empty() ? "" : " [$" + variable + "]");
}

std::string Usage::synopsis() const {
  std::vector<std::string> args;
  if (!commands.empty()) {
    args.emplace_back(needs_command ? "COMMAND" : "[COMMAND]");
  }
  for (const Parameter& argument : arguments) {
    const std::string word = argument.name + (argument.repeats ? "..." : "");
    args.push_back(argument.is_required ? word : "[" + word + "]");
  }
  for (const Parameter& flag : flags) {
    if (flag.is_required) {
      args.push_back(flag.title());
    }
  }
  if (!commands.empty() || !std::ranges::all_of(flags, &Parameter::is_required)) {
    args.emplace_back("[FLAG...]");
  }
  return join(args, " ");
}

std::vector<Usage::Section> Usage::sections() const {
  std::vector<Section> all = {{"Commands"}, {"Arguments"}, {"Flags"}, {"Common flags"}};
  const auto add = [&all](const std::string& title, Row row) {
    const auto found = std::ranges::find(all, title, &Section::title);
    (found == all.end() ? all.emplace_back(Section{title}) : *found).rows.push_back(std::move(row));
  };
  for (const Usage& command : commands) {
    add(command.group, {command.last_word(), command.summary});
  }
  for (const Parameter& argument : arguments) {
    add("Arguments", {argument.name, argument.text()});
  }
  for (const Parameter& flag : flags) {
    add(flag.group, {flag.title(), flag.text()});
  }
  std::erase_if(all, [](const Section& section) { return section.rows.empty(); });
  return all;
}

std::string value_of_flag(std::string_view name) {
  if (name.ends_with("-consensus")) {
    return join(name == "--consensus" ? protocols::all() : protocols::ordered(), "|", &consensus::Protocol::name);
  }
  static constexpr std::pair<std::string_view, const char*> kByEnding[] = {{"-dir", "DIR"},
                                                                           {"-file", "FILE"},
                                                                           {"-config", "FILE"},
                                                                           {"-urls", "URL,..."},
                                                                           {"-listen", "HOST:PORT"},
                                                                           {"-endpoints", "HOST:PORT,..."},
                                                                           {"-join", "HOST:PORT,..."},
                                                                           {"-initial-cluster", "NAME=URL,..."},
                                                                           {"-name", "NAME"},
                                                                           {"-cluster-token", "NAME"},
                                                                           {"-bug", "NAME"},
                                                                           {"-quorum", "N"},
                                                                           {"-bytes", "N"}};
  for (const auto& [ending, value] : kByEnding) {
    if (name.ends_with(ending)) {
      return value;
    }
  }
  return "VALUE";
}

bool is_usage_query(std::span<const std::string> args) {
  return args.size() >= 2 && (args.front() == kCompleteCommand || args.front() == kManualCommand);
}

int handle_usage_request(const Usage& usage, std::span<const std::string> args) {
  if (args.front() == kCompleteCommand) {
    std::fputs(complete_args(usage, args.subspan(1)).c_str(), stdout);
    return 0;
  }
  const Status written = write_manual_pages(usage, args[1]);
  return written ? 0 : print_error("quorate man generate", written.error().text);
}

}  // namespace quorate
