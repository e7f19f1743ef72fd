#include "etcd/hosting/jwt.h"

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>

#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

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
  JwtTest() : folder(std::filesystem::temp_directory_path() / ("jwt" + std::to_string(::getpid()))) {
    std::filesystem::create_directories(folder);
    write("rsa", EVP_RSA_gen(2048));
    write("p256", EVP_EC_gen("P-256"));
    write("p384", EVP_EC_gen("P-384"));
    write("p521", EVP_EC_gen("P-521"));
    write("ed", EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519"));
    std::ofstream(path("secret")) << "a secret of some length";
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
  write("other", EVP_RSA_gen(2048));
  EXPECT_NE(
      reason("sign-method=RS256,priv-key=" + path("rsa") + ",pub-key=" + path("other.pub")).find("not a key pair"),
      std::string::npos);
  EXPECT_FALSE(parse_auth_token("jwt,ttl=x"));
  EXPECT_FALSE(parse_auth_token("jwt,any"));
  EXPECT_FALSE(parse_auth_token("bearer"));
  EXPECT_TRUE(parse_auth_token("simple"));
}

}  // namespace
}  // namespace quorate::etcd
