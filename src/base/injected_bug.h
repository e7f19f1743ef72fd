#pragma once
// Injected bugs: a test build can make production code do the wrong thing at marked places. This proves that the
// simulator and the explorer find such bugs. In every other build the condition is the constant false.
//
// if (!QUORATE_INJECTED_BUG(vote_not_persisted)) { ... the correct code ... }

#include <string_view>

#ifdef QUORATE_INJECTED_BUGS
namespace quorate {
/// True if this run was started with `--inject-bug name`. At most one injected bug is active in a process.
bool injected_bug_active(std::string_view name);
/// Chooses the injected bug; empty for none.
void activate_injected_bug(std::string_view name);
}  // namespace quorate
#define QUORATE_INJECTED_BUG(name) (::quorate::injected_bug_active(#name))
#else
#define QUORATE_INJECTED_BUG(name) (false)
#endif
