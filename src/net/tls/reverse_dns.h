#pragma once
// All host names of an IP address. getnameinfo() returns only the first, but a pod behind two services has two.

#include <string>
#include <vector>

#include "env/posix/address.h"

namespace quorate::tls {

/// Returns the host names of `address` from the hosts file and reverse DNS, without a trailing dot. Blocks on DNS.
[[nodiscard]] std::vector<std::string> names_of_address(const posix::SocketAddress& address);

}  // namespace quorate::tls
