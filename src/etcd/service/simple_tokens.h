#pragma once
// The simple tokens that this node accepts, with their users.
//
// A token is assigned through the log, so every member knows it. Each use restarts its time to live on the member that
// served the request. Tokens are not persisted: after a restart or a snapshot, clients authenticate again, as with
// etcd. Invariants:
//   1. Only hashes of tokens are kept, and a token is found by its hash. So neither memory contents nor lookup timing
//      reveal anything about a valid token.
//   2. A password change invalidates the user's tokens. Disabling authentication invalidates all tokens.
// Owned by the group's service, on the loop.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/time.h"

namespace quorate::etcd {

class SimpleTokens {
 public:
  explicit SimpleTokens(Duration time_to_live) : time_to_live_(time_to_live) {}

  /// Registers a token for `user`. `age` is the time since the token was issued.
  void add(ByteView user, ByteView token, Duration age, Instant now);
  /// Returns the user of a valid token, and restarts the token's time to live.
  [[nodiscard]] std::optional<Buffer> use(ByteView token, Instant now);
  void invalidate_tokens_of(ByteView user);
  void clear() { tokens_.clear(); }
  [[nodiscard]] std::size_t size() const { return tokens_.size(); }

 private:
  struct Token {
    Buffer user;
    Instant expires;
  };
  const Duration time_to_live_;
  std::map<std::string, Token> tokens_;  ///< keyed by the SHA-256 of the token
  std::size_t clean_above_ = 64;         ///< expired tokens are removed when the map grows beyond this size
};

/// The log index at which a simple token was issued, or nullopt if it is not a simple token.
[[nodiscard]] std::optional<std::uint64_t> index_of_token(ByteView token);

}  // namespace quorate::etcd
