#include "zookeeper/api/auth/credentials.h"

#include <array>
#include <cstdint>
#include <string>

#include <openssl/sha.h>

#include "base/text.h"
#include "codec/base64.h"
#include "env/address.h"

namespace quorate::zookeeper {
namespace {

/// The form in which ZooKeeper stores a password: the SHA-1 hash of "user:password" as base64.
std::string digest_of(ByteView credentials) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> sum{};
  SHA1(reinterpret_cast<const unsigned char*>(credentials.data()), credentials.size(), sum.data());
  return codec::to_base64({reinterpret_cast<const char*>(sum.data()), sum.size()});
}

}  // namespace

tree::Identity identity_of_address(std::string_view remote) {
  return {.scheme = "ip", .id = std::string(env::host_of(remote))};
}

std::optional<tree::Identity> identity_of(std::string_view scheme, ByteView credentials, std::string_view remote) {
  if (scheme == "digest") {
    const std::string_view user = credentials.substr(0, credentials.find(':'));
    return tree::Identity{.scheme = "digest", .id = std::string(user) + ":" + digest_of(credentials)};
  }
  if (scheme == "ip") {
    return identity_of_address(remote);
  }
  return std::nullopt;
}

std::string_view shown_name_of(const tree::Identity& identity) {
  const std::string_view id = identity.id;
  if (identity.scheme != "digest") {
    return id;
  }
  // ZooKeeper takes a credential without a colon as the name, although all of it is the secret.
  const std::string_view name = id.substr(0, id.find(':'));
  return id.ends_with(digest_of(name)) ? "(unnamed)" : name;
}

bool is_multiple_of_key(ByteView credentials, ByteView key) {
  const std::optional<std::int64_t> multiple = parse_number<std::int32_t>(credentials);
  const std::optional<std::int64_t> divisor = parse_number<std::int32_t>(key);
  if (!multiple || !divisor) {
    return false;
  }
  return *divisor == 0 || *multiple % *divisor == 0;
}

}  // namespace quorate::zookeeper
