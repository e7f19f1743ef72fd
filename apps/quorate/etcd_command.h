#pragma once
// The program under the name `etcd`: etcd's own command line, so that existing units, manifests and scripts start it.

#include <span>
#include <string>
#include <string_view>

namespace quorate {

/// True if the program was started as `etcd`, for example through a link.
[[nodiscard]] bool is_called_etcd(std::string_view program);

[[nodiscard]] int etcd_command(std::span<const std::string> args);

}  // namespace quorate
