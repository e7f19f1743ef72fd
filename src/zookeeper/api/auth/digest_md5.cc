#include "zookeeper/api/auth/digest_md5.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "base/assert.h"
#include "base/text.h"

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kRealm = "zk-sasl-md5";  // the SASL realm that ZooKeeper's clients expect
constexpr std::string_view kFirstUse = "00000001";  // `nc` in the RFC, for the first use of a nonce
constexpr std::size_t kMaxResponseBytes = 4096;     // the RFC's limit
constexpr std::size_t kNonceBytes = 24;

std::string md5(std::string_view text) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> sum{};
  unsigned size = 0;
  EVP_Digest(text.data(), text.size(), sum.data(), &size, EVP_md5(), nullptr);
  return {sum.begin(), sum.begin() + size};
}

/// Converts UTF-8 to ISO 8859-1, as the RFC requires. Text that ISO 8859-1 cannot represent is returned unchanged.
std::string to_latin1(std::string_view utf8) {
  std::string latin1;
  for (std::size_t i = 0; i < utf8.size(); ++i) {
    const auto byte = static_cast<unsigned char>(utf8[i]);
    if (byte < 0x80) {
      latin1 += utf8[i];
    } else if ((byte == 0xC2 || byte == 0xC3) && i + 1 < utf8.size()) {
      latin1 += static_cast<char>((byte << 6U) | (static_cast<unsigned char>(utf8[++i]) & 0x3FU));
    } else {
      return std::string(utf8);
    }
  }
  return latin1;
}

using Fields = std::map<std::string, std::string, std::less<>>;

/// Parses `name=value,name="value"`. Returns nothing if the text is malformed or has a duplicate field.
std::optional<Fields> parse(std::string_view text) {
  Fields fields;
  while (!text.empty()) {
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos) {
      return std::nullopt;
    }
    std::string_view name = text.substr(0, equals);
    name.remove_prefix(std::min(name.find_first_not_of(" ,"), name.size()));
    text.remove_prefix(equals + 1);
    std::string value;
    if (text.starts_with('"')) {
      std::size_t at = 1;
      for (; at < text.size() && text[at] != '"'; ++at) {
        at += text[at] == '\\' && at + 1 < text.size() ? 1 : 0;
        value += text[at];
      }
      if (at >= text.size()) {
        return std::nullopt;
      }
      text.remove_prefix(at + 1);
    } else {
      value = text.substr(0, text.find(','));
      text.remove_prefix(value.size());
    }
    if (!fields.emplace(name, std::move(value)).second) {
      return std::nullopt;
    }
    text.remove_prefix(std::min(text.find_first_not_of(" ,"), text.size()));
  }
  return fields;
}

std::string_view field(const Fields& fields, std::string_view name) {
  const auto found = fields.find(name);
  return found == fields.end() ? std::string_view() : found->second;
}

/// Computes the RFC's `response-value`. `secret`: "user:realm:password". `who`: "AUTHENTICATE" for the client's proof,
/// empty for the server's.
std::string proof(std::string_view secret, std::string_view nonce, const Fields& fields, std::string_view who) {
  const std::string client_nonce(field(fields, "cnonce"));
  const std::string_view acts_as = field(fields, "authzid");
  const std::string key =
      md5(secret) + ":" + std::string(nonce) + ":" + client_nonce + (acts_as.empty() ? "" : ":" + std::string(acts_as));
  return bytes_to_hex(
      md5(bytes_to_hex(md5(key)) + ":" + std::string(nonce) + ":" + std::string(kFirstUse) + ":" + client_nonce +
          ":auth:" + bytes_to_hex(md5(std::string(who) + ":" + std::string(field(fields, "digest-uri"))))));
}

bool is_equal(std::string_view one, std::string_view other) {
  return one.size() == other.size() && CRYPTO_memcmp(one.data(), other.data(), one.size()) == 0;
}

}  // namespace

DigestMd5::DigestMd5() {
  std::string random(kNonceBytes, '\0');
  const int made = RAND_bytes(reinterpret_cast<unsigned char*>(random.data()), kNonceBytes);
  QUORATE_ASSERT(made == 1, "the system has random numbers", made);
  nonce_ = bytes_to_hex(random);
}

std::optional<std::string> DigestMd5::respond(ByteView token, const SaslUsers& users) {
  if (std::exchange(has_challenged_, true)) {
    return check(token, users);
  }
  if (!token.empty()) {
    return std::nullopt;
  }
  return "realm=\"" + std::string(kRealm) + "\",nonce=\"" + nonce_ + "\",qop=\"auth\",charset=utf-8,algorithm=md5-sess";
}

std::optional<std::string> DigestMd5::check(ByteView response, const SaslUsers& users) {
  const std::optional<Fields> fields = response.size() <= kMaxResponseBytes ? parse(response) : std::nullopt;
  if (!fields || !user_.empty()) {
    return std::nullopt;
  }
  const std::string_view quality = field(*fields, "qop");
  const auto user = users.find(field(*fields, "username"));
  // The nonce and its count keep a recorded response from being replayed.
  if (user == users.end() || field(*fields, "nonce") != nonce_ || field(*fields, "nc") != kFirstUse) {
    return std::nullopt;
  }
  const bool is_plain_auth = quality.empty() || quality == "auth";
  if (field(*fields, "realm") != kRealm || !field(*fields, "digest-uri").starts_with("zookeeper/") || !is_plain_auth) {
    return std::nullopt;
  }
  const auto secret = [](const std::string& name, const std::string& password) {
    return name + ":" + std::string(kRealm) + ":" + password;
  };
  // Try both encodings of the credentials: Java uses ISO 8859-1, as the RFC requires, but Python's puresasl always uses
  // UTF-8.
  for (const std::string& known :
       {secret(to_latin1(user->first), to_latin1(user->second)), secret(user->first, user->second)}) {
    if (is_equal(proof(known, nonce_, *fields, "AUTHENTICATE"), field(*fields, "response"))) {
      user_ = user->first;
      return "rspauth=" + proof(known, nonce_, *fields, "");
    }
  }
  return std::nullopt;
}

}  // namespace quorate::zookeeper
