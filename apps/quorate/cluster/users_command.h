#pragma once
// `quorate users`: creates the etcd users that a file lists, and enables authentication. It can be repeated.

#include <span>
#include <string>

namespace quorate {

int users_command(std::span<const std::string> arguments);

}  // namespace quorate
