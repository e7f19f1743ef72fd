#pragma once
// `quorate bench put`: measures the put latency of one client. --stages breaks it down by stage.

#include <span>
#include <string>

namespace quorate {

[[nodiscard]] int bench_command(std::span<const std::string> args);

}  // namespace quorate
