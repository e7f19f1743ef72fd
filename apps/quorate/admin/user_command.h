#pragma once
// `quorate user apply`: creates the etcd users that a file lists, and enables authentication. It can be repeated.

#include <span>
#include <string>

namespace quorate {

int user_command(std::span<const std::string> arguments);

}  // namespace quorate
