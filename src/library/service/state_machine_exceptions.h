#pragma once
// Turns the exceptions of a user's functions into errors.

#include <exception>
#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::library {

/// The code of an error that the state machine caused, as opposed to an I/O error.
inline constexpr ErrorCode kStateMachineFailed = ErrorCode::invalid;

/// Calls `function`. `name` names the user's function that it invokes, for the error message.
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
