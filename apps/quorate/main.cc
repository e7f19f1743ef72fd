// The entry point of `quorate`. See commands.h for its commands.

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

/// In builds with injected bugs, QUORATE_INJECTED_BUG=name activates one. Tests with real processes use this to prove
/// that they detect the bug.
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
  // Delay returning freed pages to the OS, because large blocks are constantly freed and reallocated.
#if MI_MALLOC_VERSION >= 212
  mi_option_set(mi_option_purge_delay, 10);  // ms
#else
  mi_option_set(mi_option_decommit_delay, 10);
#endif
#endif
  const std::vector<std::string> args(argv + 1, argv + argc);
  choose_injected_bug_of_environment();
  return argc > 0 && quorate::is_called_etcd(argv[0]) ? quorate::etcd_command(args) : quorate::run_quorate(args);
}
