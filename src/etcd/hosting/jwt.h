#pragma once
// JSON Web Tokens (RFC 7519) as etcd uses them: the claims are `username`, `revision` and `exp`.
//
// Invariants:
//   1. The configured algorithm decides how a signature is checked. A token that names another algorithm is rejected,
//      so an attacker cannot have the public key used as an HS256 secret.
//   2. No part of a token is parsed before its signature is verified.
// Owned by the node's etcd service, on the loop. Verification takes up to 0.1 ms, so verified tokens are cached.

#include <map>
#include <memory>
#include <string>

#include "env/clock.h"
#include "etcd/api/auth_interfaces.h"

struct evp_pkey_st;

namespace quorate::etcd {

/// The parsed value of --auth-token.
struct AuthTokenOptions {
  bool is_jwt = false;
  std::string method;       ///< the sign-method option, such as "RS256"
  std::string public_key;   ///< path of the public key file
  std::string private_key;  ///< path of the private key file, or of the secret for HMAC methods such as HS256
  Duration time_to_live = std::chrono::minutes(5);
};
/// Parses "simple", or "jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m".
[[nodiscard]] Result<AuthTokenOptions> parse_auth_token(std::string_view text);

class Jwt final : public TokenSigner {
 public:
  /// Reads the keys. An error names the option and the file.
  [[nodiscard]] static Result<std::unique_ptr<Jwt>> open(const AuthTokenOptions& options, const env::Clock& clock);

  [[nodiscard]] Result<std::string> sign(std::string_view user, std::uint64_t revision) override;
  [[nodiscard]] std::optional<Claims> verify(std::string_view token) override;

 private:
  static constexpr std::size_t kMaxCachedTokens = 4096;

  enum class Family : std::uint8_t { rsa, rsa_pss, ecdsa, ed25519, hmac };
  struct Method {
    Family family = Family::rsa;
    std::string_view digest;     ///< empty if the algorithm has a built-in digest
    int key_bits = 0;            ///< size of the elliptic curve; ECDSA only
    std::size_t part_bytes = 0;  ///< size of each of the two numbers in an ECDSA signature
  };
  struct CachedToken {
    Claims claims;
    std::int64_t expires = 0;  ///< seconds since 1970
    std::int64_t begins = 0;
  };
  using Key = std::unique_ptr<evp_pkey_st, void (*)(evp_pkey_st*)>;

  Jwt(const AuthTokenOptions& options, const env::Clock& clock);
  [[nodiscard]] static std::optional<Method> method_of(std::string_view name);
  [[nodiscard]] Status read_keys(const AuthTokenOptions& options);
  [[nodiscard]] std::string signature_of(std::string_view text) const;
  [[nodiscard]] bool is_signed(std::string_view text, std::string signature) const;
  [[nodiscard]] std::optional<CachedToken> read_claims(std::string_view head, std::string_view payload) const;

  const std::string name_;  ///< the signing method's name
  const Duration time_to_live_;
  const env::Clock& clock_;
  Method method_;
  Key private_;
  Key public_;
  std::string secret_;
  std::map<std::string, CachedToken> cache_;  ///< verified tokens, keyed by their SHA-256
};

}  // namespace quorate::etcd
