#pragma once
// The server's side of SASL with the mechanism DIGEST-MD5 (RFC 2831), as ZooKeeper has it: without a security layer.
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
  /// Only for tests: anybody who knows the nonce in advance can prepare an answer.
  explicit DigestMd5(std::string nonce) : nonce_(std::move(nonce)) {}

  /// The answer to the client's next token. None if the authentication has failed.
  [[nodiscard]] std::optional<std::string> respond(ByteView token, const SaslUsers& users);

  /// The user whose password the client has proved. Empty before that.
  [[nodiscard]] const std::string& user() const { return user_; }

 private:
  [[nodiscard]] std::optional<std::string> check(ByteView response, const SaslUsers& users);

  std::string nonce_;
  bool has_challenged_ = false;
  std::string user_;
};

}  // namespace quorate::zookeeper
