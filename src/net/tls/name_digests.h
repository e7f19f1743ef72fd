#pragma once
// Digests of names, with which members compare one's allow list with another's certificate without showing either.
//
// Invariant: a certificate that passes check_allowed() with a list that is not empty has one of that list's digests.

#include <cstdint>
#include <vector>

#include "net/tls/allowed_names.h"
#include "net/tls/openssl.h"

namespace quorate::tls {

/// Of the common name, and of each host name and IP address. Never empty.
[[nodiscard]] std::vector<std::uint64_t> name_digests_of(const X509& certificate);
/// Of each name in a certificate that would match one of `allowed`. Empty if all names are allowed.
[[nodiscard]] std::vector<std::uint64_t> name_digests_of(const AllowedNames& allowed);

}  // namespace quorate::tls
