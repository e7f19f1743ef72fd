#pragma once
// Reads certificates and keys from PKCS12 and JKS files, the formats that Java programs use besides PEM. Blocking.

#include <string>
#include <vector>

#include "base/result.h"
#include "net/tls/openssl.h"

namespace quorate::tls {

struct KeyStore {
  PrivateKey key;                        ///< null in a store that only has CAs
  Certificate certificate;               ///< the key's own certificate
  std::vector<Certificate> others;       ///< the chain from that certificate to a CA
  std::vector<Certificate> authorities;  ///< trusted CAs; set for a PKCS12 file only if it has no key
};

/// True if the file is not PEM, and is therefore treated as a PKCS12 or JKS key store.
[[nodiscard]] bool is_key_store(const std::string& path);

[[nodiscard]] Result<KeyStore> read_key_store(const std::string& path, const std::string& password);

}  // namespace quorate::tls
