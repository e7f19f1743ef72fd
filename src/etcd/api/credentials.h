#pragma once
// The interfaces that the API uses to authenticate a client. The server implements them: etcd/api has no cryptography
// of its own.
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

/// Hashes passwords with bcrypt. One hash takes some 50 ms, so this happens on a thread of its own.
class PasswordHasher {
 public:
  virtual ~PasswordHasher() = default;
  /// Answers with the hash as etcd stores it. False if too many passwords wait already; then `done` is not called.
  [[nodiscard]] virtual bool hash(std::string password, Callback<std::string> done) = 0;
  /// Answers whether the password matches this hash. An empty hash matches no password, and takes as long to check as
  /// any other.
  [[nodiscard]] virtual bool check(std::string password, std::string hash, Callback<bool> done) = 0;
};

/// JSON Web Tokens, which prove by a signature who a client is.
class TokenSigner {
 public:
  struct Claims {
    Buffer user;
    std::uint64_t revision = 0;  ///< the auth revision at which the token was made
  };
  virtual ~TokenSigner() = default;
  /// Fails if this node has only the public key.
  [[nodiscard]] virtual Result<std::string> sign(std::string_view user, std::uint64_t revision) = 0;
  /// Nothing if the signature is wrong, or the token has expired.
  [[nodiscard]] virtual std::optional<Claims> verify(std::string_view token) = 0;
};

/// bcrypt uses at most this many bytes of a password. etcd refuses longer passwords.
inline constexpr std::size_t kMaxPasswordBytes = 72;

}  // namespace quorate::etcd
