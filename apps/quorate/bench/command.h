#pragma once
// `quorate bench put`: measures the puts of one client, and with --stages the stages of a put.

#include <span>
#include <string>

namespace quorate {

[[nodiscard]] int bench_command(std::span<const std::string> args);

}  // namespace quorate
