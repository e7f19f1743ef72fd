#pragma once
// Verifies that the peer's certificate chains to a trusted CA. It accepts a chain if OpenSSL or Go would, because etcd
// operators have issued their certificates for Go.
//
// Go finds an issuer by its name and signature alone, and ignores the key usage and Netscape certificate type of the
// leaf. docs/reference/configuration.md lists the cases.
//
// Invariants, under OpenSSL's rules and under Go's:
//   1. Each certificate of the chain is valid now, is for this purpose, and has no unknown critical extension.
//   2. Each is signed by the next, which is a CA and whose constraints it meets. The last one is trusted.
//   3. Keys and signatures are as strong as OpenSSL's security level demands.
// Host names and revocation are checked by the caller: see certificate_rules.h.

#include <string>

#include "net/tls/openssl.h"

namespace quorate::tls {

/// Verifies the peer's chain; for use with SSL_CTX_set_cert_verify_callback(). On failure, returns false and sets the
/// error in `chain`. See also Settings::common_name_is_host.
[[nodiscard]] bool verify_chain(X509_STORE_CTX& chain, bool common_name_is_host);

/// Explains a result of SSL_get_verify_result() in words, with advice if the fix is not obvious.
[[nodiscard]] std::string explain_verify_result(long verdict);

}  // namespace quorate::tls
