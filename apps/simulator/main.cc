// The entry point of quorate-sim, which implements `quorate sim`, `quorate explore` and `quorate check-history`.

#include <cstdio>
#include <span>
#include <string>
#include <vector>

#include "check_history_command.h"
#include "explore_command.h"
#include "sim_command.h"

int main(int argc, char** argv) {
  const std::vector<std::string> args(argv + 1, argv + argc);
  const std::string command = args.empty() ? "" : args.front();
  const std::span<const std::string> rest = std::span(args).subspan(args.empty() ? 0 : 1);
  if (command == "sim") {
    return quorate::sim_command(rest);
  }
  if (command == "explore") {
    return quorate::explore_command(rest);
  }
  if (command == "check-history") {
    return quorate::check_history_command(rest);
  }
  std::fputs("quorate-sim: started by `quorate sim`, `quorate explore` and `quorate check-history`\n", stderr);
  return 2;
}
