#pragma once
// Derives client identities from auth packets. Pure functions.

#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "zookeeper/tree/protocol.h"

namespace quorate::zookeeper {

/// Returns the identity ("ip", host) of a client whose address is `remote`, given as "host:port".
[[nodiscard]] tree::Identity identity_of_address(std::string_view remote);

/// The identity for an auth packet. For `digest`, "user:password" becomes "user:" plus the base64 of its SHA-1. For
/// `ip`, it is the client's address. Returns nothing if the scheme is not supported.
[[nodiscard]] std::optional<tree::Identity> identity_of(std::string_view scheme, ByteView credentials,
                                                        std::string_view remote);

/// The name for logs and statistics. It has no password, and no hash of one. It may point into `identity`.
[[nodiscard]] std::string_view shown_name_of(const tree::Identity& identity);

/// Implements the scheme `key`, ZooKeeper's sample authentication provider. Both arguments must be numbers, and `key`
/// must be 0 or divide `credentials`. This provides no security, because 0 always passes.
[[nodiscard]] bool is_multiple_of_key(ByteView credentials, ByteView key);

}  // namespace quorate::zookeeper
