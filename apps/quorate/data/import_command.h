#pragma once
// `quorate import`: imports the data of an etcd cluster or a ZooKeeper ensemble.

#include <span>
#include <string>

namespace quorate {

/// Runs `quorate import`, and returns its exit code.
[[nodiscard]] int import_command(std::span<const std::string> args);

}  // namespace quorate
