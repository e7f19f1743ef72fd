// Tests clients that send arbitrary bytes instead of a ticket. Real logins are in
// tests/compat/test_zookeeper_config.py.

#include "net/kerberos/login.h"

#include <array>
#include <cstdlib>
#include <fstream>
#include <random>

#include <gtest/gtest.h>

namespace quorate::kerberos {
namespace {

using namespace std::string_literals;

/// A keytab with one key, as MIT's document "keytab file format" describes it.
std::string write_keytab() {
  const auto counted = [](const std::string& text) { return "\0"s + static_cast<char>(text.size()) + text; };
  const std::string entry = "\0\2"s + counted("TEST") + counted("zookeeper") + counted("host") + "\0\0\0\1\0\0\0\0\1"s +
                            "\0\x12"s + counted(std::string(32, 'k'));
  const std::string path =
      ::testing::TempDir() + "quorate_login_test." + std::to_string(std::random_device()()) + ".keytab";
  std::ofstream(path, std::ios::binary) << "\5\2\0\0\0"s << static_cast<char>(entry.size()) << entry;
  return path;
}

std::shared_ptr<const ServiceKey> open_key() {
  const auto key = ServiceKey::open("zookeeper/host@TEST", write_keytab());
  EXPECT_TRUE(key) << key.error().text;
  return key.value();
}

/// Adds the bytes that a client sends before its ticket: the total length, and the mechanism.
std::string with_header(const std::string& ticket) {
  const std::string rest = "\x06\x09\x2a\x86\x48\x86\xf7\x12\x01\x02\x02"s + ticket;
  return "\x60\x81"s + static_cast<char>(rest.size()) + rest;
}

TEST(Login, BytesWithoutATicketAreRefused) {
  const auto key = open_key();
  std::mt19937 random(7);
  std::string noise(200, '\0');
  for (int i = 0; i < 300; ++i) {
    for (char& each : noise) {
      each = static_cast<char>(random());
    }
    const std::string some = noise.substr(0, random() % 120);
    for (const std::string& token :
         {some, with_header(some), with_header("\1\0"s + some), with_header("\1\0\x6e\x70"s + some)}) {
      Login login(key);
      EXPECT_FALSE(login.respond(token));
      EXPECT_EQ(login.client(), "");
      EXPECT_FALSE(login.respond("")) << "it is over";
    }
  }
}

TEST(Login, RefusalsGiveAReason) {
  const auto reason = [key = open_key()](const std::string& token) { return Login(key).respond(token).error().text; };
  EXPECT_EQ(reason(""), "the client does not use Kerberos");
  EXPECT_EQ(reason(std::string(70'000, 'x')), "a token of 70000 bytes; the limit is 65536");
  EXPECT_NE(reason("nonsense"), "");
}

TEST(Login, AMissingKeyIsNamed) {
  const std::string path = write_keytab();
  const auto other = ServiceKey::open("zookeeper/other@TEST", path);
  ASSERT_FALSE(other);
  EXPECT_TRUE(other.error().text.starts_with("the key of 'zookeeper/other@TEST' in '" + path + "' cannot be used: "))
      << other.error().text;
  EXPECT_FALSE(ServiceKey::open("", "/nowhere/keytab"));
  EXPECT_TRUE(ServiceKey::open("", path)) << "each key of the file will do";
}

}  // namespace
}  // namespace quorate::kerberos
