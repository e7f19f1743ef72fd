#pragma once
// The server of this program: the one place that lists its products.

#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// `quorate serve`. `data_suffix`: see server::Program.
[[nodiscard]] int serve_command(std::span<const std::string> arguments, std::string_view data_suffix);

}  // namespace quorate
