#pragma once
// `quorate export zookeeper`: exports the tree of stopped members as a ZooKeeper snapshot.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate export`, and returns its exit code.
[[nodiscard]] int export_command(std::span<const std::string> args);

}  // namespace quorate
