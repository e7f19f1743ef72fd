#pragma once
// Parses PKCS12 and JKS files, the formats that Java programs use besides PEM.

#include <optional>
#include <string>
#include <string_view>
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

/// Returns nullopt if `bytes` are in neither format. An error does not name the file.
[[nodiscard]] std::optional<Result<KeyStore>> parse_key_store(std::string_view bytes, const std::string& password);

}  // namespace quorate::tls
