// The entry point of `quorate`. See commands.h for its commands.

#include <string>
#include <vector>

#ifdef QUORATE_MIMALLOC
#include <mimalloc.h>
#endif

#include "commands.h"
#include "etcd_command.h"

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
  return argc > 0 && quorate::is_called_etcd(argv[0]) ? quorate::etcd_command(args) : quorate::run_quorate(args);
}
