#pragma once
// Accepts etcd's command line when the binary is named `etcd`, so that existing units, manifests and scripts work.

#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// True if the program was invoked as `etcd`, for example through a symbolic link.
[[nodiscard]] bool is_called_etcd(std::string_view program);

[[nodiscard]] int etcd_command(std::span<const std::string> args);

}  // namespace quorate
