// The entry point of quorate-sim. It takes the same arguments as `quorate`, but has only the command `sim`.

#include <string>
#include <vector>

#include "server/command_line/output.h"
#include "sim_command.h"

int main(int argc, char** argv) {
  const std::vector<std::string> args(argv + 1, argv + argc);
  if (args.empty() || args.front() != "sim") {
    return quorate::print_error("quorate-sim", "this program is started by `quorate sim`", 2);
  }
  return quorate::sim_command(std::span(args).subspan(1));
}
