#pragma once
// Finds the certificate authorities that the host trusts, for OpenSSL and for libcurl. The defaults of both libraries
// are paths of the distribution that built them, and the tarball takes Debian's builds to any other. Blocking.

#include <string>

namespace quorate::tls {

/// Both parts count. An empty one means that the host has none.
struct SystemAuthorities {
  std::string file;         ///< PEM
  std::string directories;  ///< with OpenSSL's hashed names; colons separate them
};

/// $SSL_CERT_FILE and $SSL_CERT_DIR, even if they name nothing that exists. For each that is unset or empty, the first
/// of the usual places that exists.
[[nodiscard]] SystemAuthorities find_system_authorities();

}  // namespace quorate::tls
