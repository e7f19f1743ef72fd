#include "dev/simulator_program.h"

#include <cerrno>
#include <filesystem>
#include <system_error>
#include <vector>

#include <unistd.h>

#include "server/command_line/executable_path.h"
#include "server/command_line/output.h"

namespace quorate {

std::string simulator_program() {
  const std::filesystem::path program = std::filesystem::path(executable_path()).replace_filename("quorate-sim");
  std::error_code error;
  return std::filesystem::is_regular_file(program, error) ? program.string() : std::string();
}

int run_simulator(std::span<const std::string> args) {
  const std::string command = "quorate sim";
  std::string program = simulator_program();
  if (program.empty()) {
    return print_error(command,
                       "the simulator is a separate binary, quorate-sim, which was not found next to this one; in a "
                       "checkout, build it with `./dev build quorate-sim`");
  }
  std::vector<std::string> copies{"sim"};
  copies.insert(copies.end(), args.begin(), args.end());
  std::vector<char*> arguments{program.data()};
  for (std::string& word : copies) {
    arguments.push_back(word.data());
  }
  arguments.push_back(nullptr);
  ::execv(program.c_str(), arguments.data());
  return print_error(command, program + ": " + std::generic_category().message(errno));
}

}  // namespace quorate
