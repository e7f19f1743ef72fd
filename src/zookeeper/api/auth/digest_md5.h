#pragma once
// The server side of the SASL mechanism DIGEST-MD5 (RFC 2831). As in ZooKeeper, there is no security layer.
//
//   client: nothing -> server: challenge -> client: response -> server: proof that it knows the password, too
//
// Each object serves one authentication. Owned by a Connection.

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"

namespace quorate::zookeeper {

/// Passwords by user name.
using SaslUsers = std::map<std::string, std::string, std::less<>>;

class DigestMd5 {
 public:
  DigestMd5();
  /// Only for tests: an attacker who knows the nonce in advance can prepare a response.
  explicit DigestMd5(std::string nonce) : nonce_(std::move(nonce)) {}

  /// The response to the client's next token. Returns nothing if authentication has failed.
  [[nodiscard]] std::optional<std::string> respond(ByteView token, const SaslUsers& users);

  /// The authenticated user. Empty until authentication has succeeded.
  [[nodiscard]] const std::string& user() const { return user_; }

 private:
  [[nodiscard]] std::optional<std::string> check(ByteView response, const SaslUsers& users);

  std::string nonce_;
  bool has_challenged_ = false;
  std::string user_;
};

}  // namespace quorate::zookeeper
