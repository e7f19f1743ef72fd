#pragma once
// `quorate export zookeeper`: writes the data of stopped members for a ZooKeeper server.

#include <span>
#include <string>

namespace quorate {

/// Returns the exit code.
[[nodiscard]] int export_command(std::span<const std::string> args);

}  // namespace quorate
