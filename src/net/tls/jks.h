#pragma once
// Reads JKS, the format in which Java programs kept certificates and keys before PKCS12.
//
//   magic, version, count (4 bytes each), entries, SHA-1 sum of the password, a constant and everything before
//   entry: kind (4 bytes: 1 key, 2 authority), name, time (8 bytes); a key with its certificates, or one certificate
//
// A key is encrypted with SHA-1 sums of the password. All numbers are big-endian. Pure functions.

#include <string_view>

#include "base/result.h"
#include "net/tls/key_store.h"

namespace quorate::tls {

[[nodiscard]] bool is_jks(std::string_view bytes);

/// If the store has several keys, the first one is used. The errors do not name the file.
[[nodiscard]] Result<KeyStore> read_jks(std::string_view bytes, std::string_view password);

}  // namespace quorate::tls
