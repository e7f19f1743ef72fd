#pragma once
// The interfaces that the API uses to authenticate a client. The server implements them, so etcd/api contains no
// cryptography.
//
// Owned by the server, on the node's loop; outlives the Api.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/callback.h"
#include "base/result.h"

namespace quorate::etcd {

/// Hashes passwords with bcrypt. One hash takes about 50 ms, so it runs on a separate thread. The caller
/// bounds the number of pending calls.
class PasswordHasher {
 public:
  virtual ~PasswordHasher() = default;
  /// Calls `done` with the hash in etcd's format.
  virtual void hash(std::string password, Callback<std::string> done) = 0;
  /// Reports whether the password matches this hash. An empty hash matches no password, and takes as long to check as
  /// any other.
  virtual void check(std::string password, std::string hash, Callback<bool> done) = 0;
};

/// Signs and verifies JSON Web Tokens.
class TokenSigner {
 public:
  struct Claims {
    Buffer user;
    std::uint64_t revision = 0;  ///< the auth revision at which the token was issued
  };
  virtual ~TokenSigner() = default;
  /// Returns a signed token for `user`. Fails if this node has no private key that can sign it.
  [[nodiscard]] virtual Result<std::string> sign(std::string_view user, std::uint64_t revision) = 0;
  /// Returns the token's claims, or nullopt if the signature is invalid or the token has expired.
  [[nodiscard]] virtual std::optional<Claims> verify(std::string_view token) = 0;
};

/// bcrypt uses at most this many bytes of a password. etcd rejects longer passwords.
inline constexpr std::size_t kMaxPasswordBytes = 72;

}  // namespace quorate::etcd
