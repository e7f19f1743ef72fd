#pragma once
// bcrypt password hashes in etcd's format ($2a$), computed by libcrypt. Any thread.

#include <cstdint>
#include <string>

#include "base/bytes.h"

namespace quorate::etcd {

/// Returns "$2a$10$..." for `password`, with 16 random bytes of salt. Blocking. Empty if the password contains a zero
/// byte.
[[nodiscard]] std::string bcrypt_hash(const std::string& password, std::uint32_t cost);
/// Like the above, with a salt supplied by the caller. `salt` must be 16 bytes, and unique to this password.
[[nodiscard]] std::string bcrypt_hash(const std::string& password, std::uint32_t cost, ByteView salt);
/// True if `password` matches `hash`. A malformed hash matches no password. Blocking.
[[nodiscard]] bool bcrypt_matches(const std::string& password, const std::string& hash);

/// A backup::HashPassword with etcd's default cost.
[[nodiscard]] inline std::string hash_logged_password(const std::string& password, std::string_view salt) {
  constexpr std::uint32_t kCost = 10;
  return bcrypt_hash(password, kCost, salt);
}

}  // namespace quorate::etcd
