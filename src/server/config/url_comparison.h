#pragma once
// Compares URLs by the addresses that they resolve to. This is etcd's rule for peer URLs: --initial-cluster may use a
// host name where --initial-advertise-peer-urls uses its IP address.
//
// Host names are resolved only if the URLs differ textually. Resolution can block for seconds, so use this only at
// startup. ErrorCode::not_found: a host name does not resolve; the message names it.

#include <vector>

#include "base/result.h"
#include "server/config/url.h"

namespace quorate::server {

/// True if scheme and port are equal and the hosts have a common address.
[[nodiscard]] Result<bool> is_same_address(const Url& a, const Url& b);
/// True if the URLs of the two lists match one-to-one, in any order.
[[nodiscard]] Result<bool> are_same_addresses(std::vector<Url> a, std::vector<Url> b);

}  // namespace quorate::server
