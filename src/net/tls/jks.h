#pragma once
// Reads JKS, Java's key store format before PKCS12.
//
//   file:  magic, version, count (4 bytes each), entries, SHA-1 digest of (password, a constant, all preceding bytes)
//   entry: kind (4 bytes: 1 key, 2 CA), name, time (8 bytes); a key with its certificates, or one certificate
//
// A key is encrypted with SHA-1 digests of the password. All numbers are big-endian. Pure functions.

#include <string_view>

#include "base/result.h"
#include "net/tls/key_store.h"

namespace quorate::tls {

[[nodiscard]] bool is_jks(std::string_view bytes);

/// Parses a JKS file. If the store has several keys, the first one is used. Error messages do not include the file
/// name.
[[nodiscard]] Result<KeyStore> read_jks(std::string_view bytes, std::string_view password);

}  // namespace quorate::tls
