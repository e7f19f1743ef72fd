#include "base/injected_bug.h"

#ifdef QUORATE_INJECTED_BUGS
#include <cstdlib>
#include <string>

namespace quorate {
namespace {

std::string& active() {
  static std::string name = [] {
    const char* const chosen = std::getenv("QUORATE_INJECTED_BUG");  // lets any unit test enable an injected bug
    return chosen == nullptr ? "" : chosen;
  }();
  return name;
}

}  // namespace

bool injected_bug_active(std::string_view name) { return active() == name; }
void activate_injected_bug(std::string_view name) { active() = name; }

}  // namespace quorate
#endif
