#pragma once
// Selects the injected bug of a process. Only the build with injected bugs includes this file (README.md).

#include <cstdlib>
#include <string>
#include <string_view>

namespace quorate::injected_bugs {

/// The name of the active bug; empty for none. It must not change once a thread has started.
inline std::string active = [] {
  const char* const name = std::getenv("QUORATE_INJECTED_BUG");
  return name == nullptr ? "" : name;
}();

/// The condition that inject.py puts into its copy of the sources.
inline bool is_active(std::string_view name) { return active == name; }

}  // namespace quorate::injected_bugs
