#pragma once
// IP addresses in ACLs: "10.1.0.0/16", "fe80::/10".
//
// Pure.

#include "base/bytes.h"

namespace quorate::zookeeper::tree {

/// True for an IPv4 or IPv6 address, with or without "/bits".
[[nodiscard]] bool is_ip_range(ByteView text);
/// True if `address` is inside `range`. False if one of them is malformed.
[[nodiscard]] bool is_in_ip_range(ByteView address, ByteView range);

}  // namespace quorate::zookeeper::tree
