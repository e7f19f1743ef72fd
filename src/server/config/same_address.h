#pragma once
// Compares URLs by the addresses that they lead to. This is etcd's rule for peer URLs: --initial-cluster may have a
// host name, and --initial-advertise-peer-urls its address.
//
// Host names are looked up only if the texts differ. Blocking, for seconds if a name server does not answer, so only
// for the start. ErrorCode::not_found: a host name does not resolve; the text names it.

#include <vector>

#include "base/result.h"
#include "server/config/url.h"

namespace quorate::server {

/// True if scheme and port are equal and the hosts have a common address.
[[nodiscard]] Result<bool> is_same_address(const Url& a, const Url& b);
/// True if each URL of one list matches a different one of the other list, in any order, and none is left.
[[nodiscard]] Result<bool> are_same_addresses(std::vector<Url> a, std::vector<Url> b);

}  // namespace quorate::server
