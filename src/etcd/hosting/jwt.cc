#include "etcd/hosting/jwt.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <iterator>
#include <utility>

#include <openssl/bio.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include "codec/base64.h"
#include "codec/json.h"
#include "codec/json_value.h"
#include "codec/sha256.h"
#include "env/posix/input/text_file.h"
#include "net/tls/certificate_files.h"
#include "server/config/flag_values.h"

namespace quorate::etcd {
namespace {

std::string to_base64url(std::string_view bytes) { return codec::to_base64(bytes, codec::Base64::url); }

std::optional<std::string> from_base64url(std::string_view text) {
  return codec::from_base64(text, codec::Base64::url);
}

/// Returns nullopt if the claim is present, but is not a number. It may have a fraction or an exponent.
std::optional<std::int64_t> numeric_claim(json::Value claim, std::int64_t if_missing) {
  constexpr double kMax = 9e18;  // the conversion of a larger number is undefined
  if (claim.is_missing()) {
    return if_missing;
  }
  const std::string_view text = claim.text();
  double number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc()) {
    return std::nullopt;
  }
  return static_cast<std::int64_t>(std::clamp(number, -kMax, kMax));
}

Result<std::string> read_file(std::string_view option, const std::string& path) {
  const std::string bytes = posix::read_small_file(path).value_or("");  // a secret may be binary
  if (bytes.empty()) {
    return fail(ErrorCode::invalid,
                "--auth-token: the file of " + std::string(option) + ", '" + path + "', cannot be read or is empty");
  }
  return bytes;
}

evp_pkey_st* read_pem(const std::string& text, bool is_private) {
  if (is_private) {
    const auto no_password = [](char*, int, int, void*) { return -1; };  // OpenSSL would prompt on the terminal
    return PEM_read_bio_PrivateKey(tls::pem_reader(text).get(), nullptr, no_password, nullptr);
  }
  if (evp_pkey_st* key = PEM_read_bio_PUBKEY(tls::pem_reader(text).get(), nullptr, nullptr, nullptr); key != nullptr) {
    return key;
  }
  const tls::Certificate certificate(PEM_read_bio_X509(tls::pem_reader(text).get(), nullptr, nullptr, nullptr));
  return certificate == nullptr ? nullptr : X509_get_pubkey(certificate.get());
}

/// Converts an ECDSA signature from the JWT format, two concatenated numbers, to the DER that OpenSSL expects.
std::string der_of(const std::string& raw) {
  const int half = static_cast<int>(raw.size() / 2);
  const auto* bytes = reinterpret_cast<const unsigned char*>(raw.data());
  const std::unique_ptr<ECDSA_SIG, decltype(&ECDSA_SIG_free)> pair(ECDSA_SIG_new(), &ECDSA_SIG_free);
  ECDSA_SIG_set0(pair.get(), BN_bin2bn(bytes, half, nullptr), BN_bin2bn(bytes + half, half, nullptr));
  unsigned char* der = nullptr;
  const int size = i2d_ECDSA_SIG(pair.get(), &der);
  std::string result(reinterpret_cast<char*>(der), static_cast<std::size_t>(std::max(size, 0)));
  OPENSSL_free(der);
  return result;
}

std::string raw_of(const std::string& der, std::size_t part_bytes) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const std::unique_ptr<ECDSA_SIG, decltype(&ECDSA_SIG_free)> pair(
      d2i_ECDSA_SIG(nullptr, &at, static_cast<long>(der.size())), &ECDSA_SIG_free);
  std::string raw(2 * part_bytes, '\0');
  auto* to = reinterpret_cast<unsigned char*>(raw.data());
  const int part = static_cast<int>(part_bytes);
  const bool fits = pair != nullptr && BN_bn2binpad(ECDSA_SIG_get0_r(pair.get()), to, part) == part &&
                    BN_bn2binpad(ECDSA_SIG_get0_s(pair.get()), to + part_bytes, part) == part;
  return fits ? raw : std::string();
}

using Context = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;

bool use_pss(EVP_PKEY_CTX* key, int salt_bytes) {
  return EVP_PKEY_CTX_set_rsa_padding(key, RSA_PKCS1_PSS_PADDING) > 0 &&
         EVP_PKEY_CTX_set_rsa_pss_saltlen(key, salt_bytes) > 0;
}

const unsigned char* bytes_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }

}  // namespace

// ---- options ----------------------------------------------------------------------------------------------------

Result<AuthTokenOptions> parse_auth_token(std::string_view text) {
  constexpr std::string_view kForm =
      "must be simple, or jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m (one of the keys may be omitted)";
  const std::string_view type = text.substr(0, text.find(','));
  AuthTokenOptions options{.is_jwt = type == "jwt"};
  if (type != "simple" && type != "jwt") {
    return server::bad_value("auth-token", text, kForm);
  }
  std::string_view rest = text.substr(type.size());
  while (!rest.empty()) {
    rest.remove_prefix(1);
    const std::string_view item = rest.substr(0, rest.find(','));
    rest.remove_prefix(item.size());
    const std::size_t equals = item.find('=');
    if (equals == std::string_view::npos) {
      return server::bad_value("auth-token", text, kForm);
    }
    const std::string_view name = item.substr(0, equals);
    const std::string value(item.substr(equals + 1));
    if (name == "pub-key") {
      options.public_key = value;
    } else if (name == "priv-key") {
      options.private_key = value;
    } else if (name == "sign-method") {
      options.method = value;
    } else if (name == "ttl") {
      const auto time = server::parse_duration(value);
      if (!time || *time <= Duration()) {
        return server::bad_value("auth-token", text, "ttl must be a duration such as 5m");
      }
      options.time_to_live = *time;
    } else {
      return server::bad_value("auth-token", text, "the valid options are pub-key, priv-key, sign-method and ttl");
    }
  }
  return options;
}

std::optional<Jwt::Method> Jwt::method_of(std::string_view name) {
  static constexpr std::array<std::pair<std::string_view, Method>, 13> kMethods{{
      {"RS256", {Family::rsa, "SHA256"}},
      {"RS384", {Family::rsa, "SHA384"}},
      {"RS512", {Family::rsa, "SHA512"}},
      {"PS256", {Family::rsa_pss, "SHA256"}},
      {"PS384", {Family::rsa_pss, "SHA384"}},
      {"PS512", {Family::rsa_pss, "SHA512"}},
      {"ES256", {Family::ecdsa, "SHA256", 256, 32}},
      {"ES384", {Family::ecdsa, "SHA384", 384, 48}},
      {"ES512", {Family::ecdsa, "SHA512", 521, 66}},
      {"EdDSA", {Family::ed25519, ""}},
      {"HS256", {Family::hmac, "SHA256"}},
      {"HS384", {Family::hmac, "SHA384"}},
      {"HS512", {Family::hmac, "SHA512"}},
  }};
  for (const auto& [known, method] : kMethods) {
    if (known == name) {
      return method;
    }
  }
  return std::nullopt;
}

Jwt::Jwt(const AuthTokenOptions& options, const env::Clock& clock)
    : name_(options.method),
      time_to_live_(options.time_to_live),
      clock_(clock),
      private_(nullptr, &EVP_PKEY_free),
      public_(nullptr, &EVP_PKEY_free) {}

Result<std::unique_ptr<Jwt>> Jwt::open(const AuthTokenOptions& options, const env::Clock& clock) {
  const std::optional<Method> method = method_of(options.method);
  if (!method) {
    return fail(ErrorCode::invalid, "--auth-token: sign-method is '" + options.method +
                                        "'; it must be RS256, PS256, ES256, HS256, one of these with 384 or 512, "
                                        "or EdDSA");
  }
  std::unique_ptr<Jwt> jwt(new Jwt(options, clock));
  jwt->method_ = *method;
  QUORATE_TRY(jwt->read_keys(options));
  return jwt;
}

Status Jwt::read_keys(const AuthTokenOptions& options) {
  if (options.private_key.empty() && (options.public_key.empty() || method_.family == Family::hmac)) {
    return fail(ErrorCode::invalid, "--auth-token: sign-method=" + name_ + " needs priv-key" +
                                        (method_.family == Family::hmac ? ", a file with the secret" : " or pub-key"));
  }
  const auto fits = [this](evp_pkey_st* key) {
    switch (method_.family) {
      case Family::rsa:
      case Family::rsa_pss: return EVP_PKEY_is_a(key, "RSA") == 1;
      case Family::ecdsa: return EVP_PKEY_is_a(key, "EC") == 1 && EVP_PKEY_get_bits(key) == method_.key_bits;
      case Family::ed25519: return EVP_PKEY_is_a(key, "ED25519") == 1;
      case Family::hmac: break;
    }
    return false;
  };
  for (const bool is_private : {true, false}) {
    const std::string& path = is_private ? options.private_key : options.public_key;
    const std::string_view option = is_private ? "priv-key" : "pub-key";
    if (path.empty()) {
      continue;
    }
    Result<std::string> text = read_file(option, path);
    QUORATE_TRY(text);
    if (method_.family == Family::hmac) {
      secret_ = is_private ? std::move(*text) : secret_;
      continue;
    }
    Key& key = is_private ? private_ : public_;
    key.reset(read_pem(*text, is_private));
    if (key == nullptr || !fits(key.get())) {
      return fail(ErrorCode::invalid, "--auth-token: the file of " + std::string(option) + ", '" + path +
                                          "', has no PEM key for sign-method=" + name_ + ", or an encrypted one");
    }
  }
  if (private_ != nullptr && public_ != nullptr && EVP_PKEY_eq(private_.get(), public_.get()) != 1) {
    return fail(ErrorCode::invalid, "--auth-token: pub-key and priv-key are not a key pair");
  }
  return {};
}

// ---- signatures -------------------------------------------------------------------------------------------------

std::string Jwt::signature_of(std::string_view text) const {
  const char* digest = method_.digest.empty() ? nullptr : method_.digest.data();
  if (method_.family == Family::hmac) {
    std::array<unsigned char, EVP_MAX_MD_SIZE> sum{};
    unsigned size = 0;
    HMAC(EVP_get_digestbyname(digest), secret_.data(), static_cast<int>(secret_.size()), bytes_of(text), text.size(),
         sum.data(), &size);
    return {reinterpret_cast<const char*>(sum.data()), size};
  }
  const Context context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  EVP_PKEY_CTX* key = nullptr;
  std::size_t size = 0;
  if (EVP_DigestSignInit_ex(context.get(), &key, digest, nullptr, nullptr, private_.get(), nullptr) != 1) {
    return {};
  }
  if (method_.family == Family::rsa_pss && !use_pss(key, RSA_PSS_SALTLEN_DIGEST)) {
    return {};
  }
  if (EVP_DigestSign(context.get(), nullptr, &size, bytes_of(text), text.size()) != 1) {
    return {};
  }
  std::string signature(size, '\0');
  if (EVP_DigestSign(context.get(), reinterpret_cast<unsigned char*>(signature.data()), &size, bytes_of(text),
                     text.size()) != 1) {
    return {};
  }
  signature.resize(size);
  return method_.family == Family::ecdsa ? raw_of(signature, method_.part_bytes) : signature;
}

bool Jwt::is_signed(std::string_view text, std::string signature) const {
  if (method_.family == Family::hmac) {
    const std::string expected = signature_of(text);
    return expected.size() == signature.size() &&
           CRYPTO_memcmp(expected.data(), signature.data(), expected.size()) == 0;
  }
  if (method_.family == Family::ecdsa) {
    if (signature.size() != 2 * method_.part_bytes) {
      return false;
    }
    signature = der_of(signature);
  }
  const Context context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  EVP_PKEY_CTX* key = nullptr;
  const char* digest = method_.digest.empty() ? nullptr : method_.digest.data();
  if (EVP_DigestVerifyInit_ex(context.get(), &key, digest, nullptr, nullptr,
                              public_ != nullptr ? public_.get() : private_.get(), nullptr) != 1) {
    return false;
  }
  return (method_.family != Family::rsa_pss || use_pss(key, RSA_PSS_SALTLEN_AUTO)) &&
         EVP_DigestVerify(context.get(), bytes_of(signature), signature.size(), bytes_of(text), text.size()) == 1;
}

// ---- tokens -----------------------------------------------------------------------------------------------------

Result<std::string> Jwt::sign(std::string_view user, std::uint64_t revision) {
  if (method_.family != Family::hmac && private_ == nullptr) {
    return fail(ErrorCode::invalid, "auth: token signing attempted with verify-only key");
  }
  const std::int64_t expires =
      clock_.wall().unix_ms / 1000 + std::chrono::duration_cast<std::chrono::seconds>(time_to_live_).count();
  const std::string text = to_base64url(R"({"alg":)" + json::text(name_) + R"(,"typ":"JWT"})") + "." +
                           to_base64url(R"({"exp":)" + std::to_string(expires) + R"(,"revision":)" +
                                        std::to_string(revision) + R"(,"username":)" + json::text(user) + "}");
  const std::string signature = signature_of(text);
  if (signature.empty()) {
    return fail(ErrorCode::invalid, "auth: cannot sign a token: priv-key may be too short for sign-method");
  }
  return text + "." + to_base64url(signature);
}

std::optional<Jwt::CachedToken> Jwt::read_claims(std::string_view head, std::string_view payload) const {
  const json::Value header = json::parse(head).value_or(json::Value());
  const json::Value claims = json::parse(payload).value_or(json::Value());
  const std::optional<std::string> user = claims["username"].string();
  const std::optional<std::int64_t> revision = numeric_claim(claims["revision"], -1);
  const std::optional<std::int64_t> expires = numeric_claim(claims["exp"], INT64_MAX);
  const std::optional<std::int64_t> begins = numeric_claim(claims["nbf"], 0);
  if (header["alg"].string() != name_ || !user || !revision || *revision < 0 || !expires || !begins) {
    return std::nullopt;
  }
  return CachedToken{.claims = {Buffer::copy_of(*user), static_cast<std::uint64_t>(*revision)},
                     .expires = *expires,
                     .begins = *begins};
}

std::optional<TokenSigner::Claims> Jwt::verify(std::string_view token) {
  const std::string hash = codec::sha256(token);
  auto found = cache_.find(hash);
  if (found == cache_.end()) {
    const std::size_t first = token.find('.');
    const std::size_t last = token.rfind('.');
    if (first == std::string_view::npos || last == first || token.find('.', first + 1) != last) {
      return std::nullopt;
    }
    std::optional<std::string> signature = from_base64url(token.substr(last + 1));
    const std::optional<std::string> head = from_base64url(token.substr(0, first));
    const std::optional<std::string> payload = from_base64url(token.substr(first + 1, last - first - 1));
    if (!signature || !head || !payload) {
      return std::nullopt;
    }
    if (!is_signed(token.substr(0, last), std::move(*signature))) {
      return std::nullopt;
    }
    std::optional<CachedToken> known = read_claims(*head, *payload);
    if (!known) {
      return std::nullopt;
    }
    if (cache_.size() >= kMaxCachedTokens) {
      cache_.clear();
    }
    found = cache_.emplace(hash, std::move(*known)).first;
  }
  const std::int64_t now = clock_.wall().unix_ms / 1000;
  return now < found->second.expires && now >= found->second.begins ? std::optional(found->second.claims)
                                                                    : std::nullopt;
}

}  // namespace quorate::etcd
