#include "etcd/hosting/jwt.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/pem.h>

#include "net/tls/certificate_generator.h"

namespace quorate::etcd {
namespace {

class FixedClock final : public env::Clock {
 public:
  [[nodiscard]] Instant now() const override { return {}; }
  [[nodiscard]] WallTime wall() const override { return {seconds * 1000}; }
  std::int64_t seconds = 1'800'000'000;
};

/// Files with a new key of each type.
class JwtTest : public ::testing::Test {
 protected:
  static constexpr unsigned kRsaBits = 1280;  // quick to generate, and enough for PS512
  static constexpr std::string_view kSecret = "a secret of some length";

  JwtTest() : folder(std::filesystem::temp_directory_path() / ("jwt" + std::to_string(::getpid()))) {
    std::filesystem::create_directories(folder);
    write("rsa", EVP_RSA_gen(kRsaBits));
    write("p256", EVP_EC_gen("P-256"));
    write("p384", EVP_EC_gen("P-384"));
    write("p521", EVP_EC_gen("P-521"));
    write("ed", EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
    std::ofstream(path("secret")) << kSecret;
  }
  ~JwtTest() override { std::filesystem::remove_all(folder); }

  [[nodiscard]] std::string path(const std::string& name) const { return (folder / name).string(); }
  void write(const std::string& name, EVP_PKEY* key) const {
    ASSERT_NE(key, nullptr);
    std::FILE* file = std::fopen(path(name).c_str(), "w");
    PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    std::fclose(file);
    file = std::fopen(path(name + ".pub").c_str(), "w");
    PEM_write_PUBKEY(file, key);
    std::fclose(file);
    EVP_PKEY_free(key);
  }
  [[nodiscard]] Result<std::unique_ptr<Jwt>> open(const std::string& options) const {
    const Result<AuthTokenOptions> parsed = parse_auth_token("jwt," + options);
    QUORATE_TRY(parsed);
    return Jwt::open(*parsed, clock);
  }
  [[nodiscard]] std::unique_ptr<Jwt> signer(const std::string& method, const std::string& key) const {
    Result<std::unique_ptr<Jwt>> made = open("sign-method=" + method + ",priv-key=" + path(key) + ",ttl=10s");
    EXPECT_TRUE(made) << (made ? "" : made.error().text);
    return std::move(*made);
  }
  static std::string base64url(std::string_view bytes) {
    std::string text(2 * bytes.size() + 4, '\0');
    EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()), reinterpret_cast<const unsigned char*>(bytes.data()),
                    static_cast<int>(bytes.size()));
    std::erase(text, '\0');
    std::erase(text, '=');
    std::ranges::replace(text, '+', '-');
    std::ranges::replace(text, '/', '_');
    return text;
  }
  /// Appends the HS256 signature, as another issuer that knows the secret would.
  static std::string with_signature(const std::string& text) {
    std::string sum(32, '\0');
    HMAC(EVP_sha256(), kSecret.data(), static_cast<int>(kSecret.size()),
         reinterpret_cast<const unsigned char*>(text.data()), text.size(), reinterpret_cast<unsigned char*>(sum.data()),
         nullptr);
    return text + "." + base64url(sum);
  }

  const std::filesystem::path folder;
  FixedClock clock;
};

TEST_F(JwtTest, every_method_accepts_its_own_tokens_and_no_other) {
  const std::vector<std::pair<std::string, std::string>> methods = {
      {"RS256", "rsa"},  {"RS384", "rsa"}, {"RS512", "rsa"},    {"PS256", "rsa"},
      {"PS384", "rsa"},  {"PS512", "rsa"}, {"ES256", "p256"},   {"ES384", "p384"},
      {"ES512", "p521"}, {"EdDSA", "ed"},  {"HS256", "secret"}, {"HS512", "secret"}};
  std::vector<std::string> tokens;
  for (const auto& [method, key] : methods) {
    tokens.push_back(signer(method, key)->sign("a \"user\"\n", 12).value());
  }
  for (std::size_t i = 0; i < methods.size(); ++i) {
    const std::unique_ptr<Jwt> jwt = signer(methods[i].first, methods[i].second);
    for (std::size_t k = 0; k < tokens.size(); ++k) {
      const auto claims = jwt->verify(tokens[k]);
      ASSERT_EQ(claims.has_value(), i == k) << methods[i].first << " and " << methods[k].first;
      if (claims) {
        EXPECT_EQ(claims->user.view(), "a \"user\"\n");
        EXPECT_EQ(claims->revision, 12U);
      }
    }
  }
}

TEST_F(JwtTest, a_token_has_the_standard_encoding) {
  EXPECT_EQ(signer("HS256", "secret")->sign("u", 1).value(),
            with_signature(base64url(R"({"alg":"HS256","typ":"JWT"})") + "." +
                           base64url(R"({"exp":1800000010,"revision":1,"username":"u"})")));
}

TEST_F(JwtTest, tokens_expire) {
  const std::unique_ptr<Jwt> jwt = signer("EdDSA", "ed");
  const std::string token = jwt->sign("u", 1).value();
  clock.seconds += 9;
  EXPECT_TRUE(jwt->verify(token));
  clock.seconds += 1;
  EXPECT_FALSE(jwt->verify(token));
}

TEST_F(JwtTest, a_public_key_checks_but_does_not_sign) {
  const Result<std::unique_ptr<Jwt>> jwt = open("sign-method=RS256,pub-key=" + path("rsa.pub"));
  ASSERT_TRUE(jwt) << jwt.error().text;
  EXPECT_TRUE((*jwt)->verify(signer("RS256", "rsa")->sign("u", 1).value()));
  EXPECT_EQ((*jwt)->sign("u", 1).error().text, "auth: token signing attempted with verify-only key");
}

/// Algorithm confusion: the server's public key is used as the secret of HS256.
TEST_F(JwtTest, the_public_key_is_no_secret) {
  const Result<std::unique_ptr<Jwt>> jwt = open("sign-method=RS256,pub-key=" + path("rsa.pub"));
  const Result<std::unique_ptr<Jwt>> attacker = open("sign-method=HS256,priv-key=" + path("rsa.pub"));
  ASSERT_TRUE(jwt && attacker);
  EXPECT_FALSE((*jwt)->verify((*attacker)->sign("root", 1).value()));
  EXPECT_FALSE((*jwt)->verify("eyJhbGciOiJub25lIn0.eyJ1c2VybmFtZSI6InJvb3QiLCJyZXZpc2lvbiI6MX0."));
}

/// etcd crashed on a signed token without the expected claims.
TEST_F(JwtTest, refuses_strange_tokens) {
  const std::unique_ptr<Jwt> jwt = signer("HS256", "secret");
  // {"alg":"HS256"} with {} and {"username":5,"revision":1}, signed with the secret above
  for (const std::string_view token : {"", ".", "..", "...", "a.b.c", "eyJhbGciOiJIUzI1NiJ9.e30.", "e30.e30.e30"}) {
    EXPECT_FALSE(jwt->verify(token)) << token;
  }
  std::string token = jwt->sign("u", 1).value();
  token[token.size() / 2] = token[token.size() / 2] == 'A' ? 'B' : 'A';
  EXPECT_FALSE(jwt->verify(token));
}

TEST_F(JwtTest, a_signed_token_needs_valid_claims) {
  const std::unique_ptr<Jwt> jwt = signer("HS256", "secret");
  clock.seconds = 100;
  const struct {
    const char* claims;
    bool is_valid;
    const char* header = R"({"alg":"HS256"})";
  } rows[] = {
      {R"({"username":"u","revision":0})", true},
      {R"({"username":"u","revision":0})", false, R"({"alg":"none"})"},
      {R"({"username":"u","revision":-1})", false},
      {R"({"username":"u"})", false},
      {R"({"revision":1})", false},
      {R"({"username":"u","revision":1,"exp":101})", true},
      {R"({"username":"u","revision":1,"exp":100})", false},
      {R"({"username":"u","revision":1,"nbf":100})", true},
      {R"({"username":"u","revision":1,"nbf":101})", false},
      {R"({"username":"u","revision":1,"nbf":.nan})", false},
  };
  for (const auto& row : rows) {
    const std::string token = with_signature(base64url(row.header) + "." + base64url(row.claims));
    EXPECT_EQ(jwt->verify(token).has_value(), row.is_valid) << row.header << row.claims;
  }
  for (const std::string& not_base64 : {with_signature("!.e30"), with_signature("e30.!"), std::string("e30.e30.!")}) {
    EXPECT_FALSE(jwt->verify(not_base64)) << not_base64;
  }
}

TEST_F(JwtTest, a_signature_fits_only_its_own_token_and_only_unchanged) {
  for (const auto& [method, key] :
       {std::pair{"RS256", "rsa"}, {"PS256", "rsa"}, {"ES256", "p256"}, {"EdDSA", "ed"}, {"HS256", "secret"}}) {
    const std::unique_ptr<Jwt> jwt = signer(method, key);
    const std::string own = jwt->sign("u", 1).value();
    const std::string root = jwt->sign("root", 1).value();
    EXPECT_TRUE(jwt->verify(own)) << method;
    EXPECT_FALSE(jwt->verify(root.substr(0, root.rfind('.')) + own.substr(own.rfind('.')))) << method;
    EXPECT_FALSE(jwt->verify(own + "A")) << method << " with one more byte";
  }
}

TEST_F(JwtTest, accepts_only_keys_that_fit_the_method) {
  std::ofstream(path("empty")).flush();
  std::ofstream(path("certificate")) << tls::make_certificate({.common_name = "issuer"})->certificate_pem();
  const struct {
    const char* method;
    const char* private_key;
    const char* public_key;
    bool fits;
  } rows[] = {
      {"ES256", "p256", "p256.pub", true},     {"ES256", nullptr, "certificate", true},
      {"ES256", "p256", "certificate", false}, {"ES256", "ed", nullptr, false},
      {"ES256", nullptr, "secret", false},     {"EdDSA", "p256", nullptr, false},
      {"HS256", "empty", nullptr, false},  // anybody could sign with an empty secret
      {"HS256", nullptr, "secret", false},
  };
  for (const auto& row : rows) {
    const std::string options = std::string("sign-method=") + row.method +
                                (row.private_key != nullptr ? ",priv-key=" + path(row.private_key) : "") +
                                (row.public_key != nullptr ? ",pub-key=" + path(row.public_key) : "");
    EXPECT_EQ(open(options).has_value(), row.fits) << options;
  }
  const auto with_both = open("sign-method=HS256,priv-key=" + path("secret") + ",pub-key=" + path("rsa.pub"));
  EXPECT_FALSE(with_both.value()->verify(signer("HS256", "rsa.pub")->sign("root", 1).value()));
}

TEST_F(JwtTest, names_what_is_wrong_with_the_options) {
  const auto reason = [this](const std::string& options) {
    const Result<std::unique_ptr<Jwt>> made = open(options);
    return made ? std::string() : made.error().text;
  };
  EXPECT_NE(reason("priv-key=" + path("rsa")).find("sign-method"), std::string::npos);
  EXPECT_NE(reason("sign-method=none,priv-key=" + path("rsa")).find("'none'"), std::string::npos);
  EXPECT_NE(reason("sign-method=RS256").find("needs priv-key or pub-key"), std::string::npos);
  EXPECT_NE(reason("sign-method=RS256,priv-key=/no/file").find("/no/file"), std::string::npos);
  EXPECT_NE(reason("sign-method=RS256,priv-key=" + path("p256")).find("no PEM key for sign-method=RS256"),
            std::string::npos);
  EXPECT_NE(reason("sign-method=ES384,priv-key=" + path("p256")).find("ES384"), std::string::npos);
  write("other", EVP_RSA_gen(kRsaBits));
  EXPECT_NE(
      reason("sign-method=RS256,priv-key=" + path("rsa") + ",pub-key=" + path("other.pub")).find("not a key pair"),
      std::string::npos);
  EXPECT_FALSE(parse_auth_token("jwt,ttl=x"));
  EXPECT_FALSE(parse_auth_token("jwt,ttl=0s"));
  EXPECT_FALSE(parse_auth_token("jwt,any"));
  EXPECT_FALSE(parse_auth_token("jwt,any=5m"));
  EXPECT_FALSE(parse_auth_token("jwt,pub-key"));
  EXPECT_FALSE(parse_auth_token("bearer"));
  EXPECT_TRUE(parse_auth_token("simple"));
}

TEST_F(JwtTest, a_key_that_is_too_short_for_its_digest_issues_no_token) {
  write("short", EVP_RSA_gen(512));
  EXPECT_FALSE(signer("RS512", "short")->sign("u", 1));
}

}  // namespace
}  // namespace quorate::etcd
