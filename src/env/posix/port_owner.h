#pragma once
// Finds the process that listens on a port, for the error message of a server whose port is taken.
//
// Reads /proc. Identifying another user's process requires privileges. Blocking: only for start-up.

#include <string>

#include "env/posix/address.h"

namespace quorate::posix {

/// Describes the process that listens on `address`: "etcd (pid 4711)", "a process of another user", or an empty string
/// if no process is found.
[[nodiscard]] std::string owner_of_port(const SocketAddress& address);

}  // namespace quorate::posix
