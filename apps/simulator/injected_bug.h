#pragma once
// The flag --inject-bug (tests/model/injected_bugs/README.md).

#include <string>

#include "base/result.h"

namespace quorate {

/// Activates the bug for the rest of the process. An empty name changes nothing. Fails if this binary lacks the bug.
[[nodiscard]] Status activate_injected_bug(const std::string& name);

}  // namespace quorate
