#pragma once
// Turns the exceptions of a user's functions into errors.

#include <exception>
#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::library {

/// The code of an error that is the machine's fault, not that of a file.
inline constexpr ErrorCode kStateMachineFailed = ErrorCode::invalid;

/// Calls `function`. `name` is that of the user's function in it.
template <class Function>
[[nodiscard]] Status call_state_machine(std::string_view name, const Function& function) {
  try {
    function();
    return {};
  } catch (const std::exception& exception) {
    return fail(kStateMachineFailed, std::string(name) + " threw: " + exception.what());
  } catch (...) {
    return fail(kStateMachineFailed, std::string(name) + " threw an exception that is not a std::exception");
  }
}

}  // namespace quorate::library
