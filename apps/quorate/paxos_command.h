#pragma once
// `quorate paxos`: proposes and reads keys of the write-once register.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate paxos`. Exit codes: 0 success, 1 no response or no value decided, 2 usage error, 3 another value was
/// decided.
[[nodiscard]] int paxos_command(std::span<const std::string> arguments);

}  // namespace quorate
