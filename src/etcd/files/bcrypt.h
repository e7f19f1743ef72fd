#pragma once
// The hashes of passwords that etcd stores ($2a$). libcrypt computes them. On any thread.

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace quorate::etcd {

/// "$2a$10$..." of `password`; the salt has 16 random bytes. Blocking. Empty if the password has a zero byte.
[[nodiscard]] std::string bcrypt_hash(const std::string& password, std::uint32_t cost);
/// `salt`: 16 bytes, which no other password may have.
[[nodiscard]] std::string bcrypt_hash(const std::string& password, std::uint32_t cost, ByteView salt);
/// Blocking. False also for a hash that is not readable.
[[nodiscard]] bool bcrypt_matches(const std::string& password, const std::string& hash);

}  // namespace quorate::etcd
