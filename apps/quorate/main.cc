// The main program of Quorate. commands.h has its commands.

#include <cstdlib>
#include <string>
#include <vector>

#ifdef QUORATE_MIMALLOC
#include <mimalloc.h>
#endif

#include "base/injected_bug.h"
#include "commands.h"
#include "etcd_command.h"

namespace {

/// QUORATE_INJECTED_BUG=name activates an injected bug, if the build has injected bugs. Tests with real processes use
/// this to prove that they find the bug.
void choose_injected_bug_of_environment() {
#ifdef QUORATE_INJECTED_BUGS
  if (const char* injected_bug = std::getenv("QUORATE_INJECTED_BUG")) {
    quorate::activate_injected_bug(injected_bug);
  }
#endif
}

}  // namespace

int main(int argc, char** argv) {
#ifdef QUORATE_MIMALLOC
  // Freed pages go back to the system soon, but not at once: large blocks are freed and needed again all the time.
  mi_option_set(mi_option_decommit_delay, 10);  // ms
#endif
  const std::vector<std::string> args(argv + 1, argv + argc);
  choose_injected_bug_of_environment();
  return argc > 0 && quorate::is_called_etcd(argv[0]) ? quorate::etcd_command(args) : quorate::run_quorate(args);
}
