#pragma once
// Tokens that one member issues without a quorum, so that an operator can inspect a survivor and save its data.
//
// Invariants:
//   1. A token is valid only on this member, and only for the methods with MethodTraits::takes_local_token.
//   2. Any change of users or roles ends it. So it shows no data that is newer than a change of its password.
// Owned by the Api, on the loop. See docs/internals/design/security.md#rights-to-backups.

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/time.h"

namespace quorate::etcd {

class LocalTokens {
 public:
  static constexpr std::string_view kPrefix = "local-";
  static constexpr std::size_t kMaxTokens = 256;
  static constexpr Duration kLifetime = std::chrono::minutes(5);

  /// Returns the token for a random `secret`. A full table drops its oldest one.
  [[nodiscard]] std::string issue(const std::string& secret, ByteView user, std::uint64_t auth_revision, Instant now) {
    if (tokens_.size() >= kMaxTokens) {
      tokens_.erase(std::ranges::min_element(tokens_, {}, [](const auto& one) { return one.second.expiry; }));
    }
    std::string token = std::string(kPrefix) + secret;
    tokens_[token] = {Buffer::copy_of(user), auth_revision, now + kLifetime};
    return token;
  }

  /// None if the token is not valid.
  [[nodiscard]] std::optional<Buffer> user_of(std::string_view token, std::uint64_t auth_revision, Instant now) const {
    const auto found = tokens_.find(token);
    if (found == tokens_.end() || found->second.auth_revision != auth_revision || now >= found->second.expiry) {
      return std::nullopt;
    }
    return found->second.user;
  }

 private:
  struct Token {
    Buffer user;
    std::uint64_t auth_revision = 0;
    Instant expiry;
  };
  std::map<std::string, Token, std::less<>> tokens_;
};

}  // namespace quorate::etcd
