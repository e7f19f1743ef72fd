#include "env/address.h"

#include <array>
#include <tuple>

#include <gtest/gtest.h>

namespace quorate::env {
namespace {

template <std::size_t Columns>
using TextTable = std::vector<std::array<std::string_view, Columns>>;

TEST(AddressTest, KeepsItsSpelling) {
  for (const auto& [text, host] : TextTable<2>{
           {"n1.example:2379", "n1.example"},
           {"10.0.0.1:0", "10.0.0.1"},
           {":65535", ""},
           {"[::1]:1", "::1"},
           {"[FD00:0::1]:1", "FD00:0::1"},
           {"[fe80::1%eth0]:1", "fe80::1%eth0"},
           {"[::ffff:10.0.0.1]:1", "::ffff:10.0.0.1"},
       }) {
    const Result<Address> address = Address::parse(text);
    ASSERT_TRUE(address) << text;
    EXPECT_EQ(address->host, host);
    EXPECT_EQ(address->text(), text);
  }
}

TEST(AddressTest, NamesTheBrokenRule) {
  for (const auto& [text, rule] : TextTable<2>{
           {"", "missing"},
           {"a", "missing"},
           {"a:", "missing"},
           {"[::1]", "missing"},
           {"a:x", "65535"},
           {"a:-1", "65535"},
           {"a:65536", "65535"},
           {"a:1 ", "65535"},
           {"::1:2380", "brackets"},
           {"a:1:2", "brackets"},
           {"[::1:1", "brackets"},
           {"[::1]x:1", "brackets"},
           {"[::1]:1:2", "brackets"},
           {"[::g]:1", "brackets"},
           {"a/b:1", "a name"},
       }) {
    const Result<Address> address = Address::parse(text);
    ASSERT_FALSE(address) << text;
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, std::string(rule), address.error().text) << text;
  }
}

TEST(AddressTest, ParsesUrls) {
  for (const auto& [text, formatted, transport] : TextTable<3>{
           {"http://a:1/", "http://a:1", "a:1"},
           {"https://[::1]:1", "https://[::1]:1", "tls:[::1]:1"},
           {"unix:a.sock", "unix://a.sock", "unix:a.sock"},
           {"unix://a:1", "unix://a:1", "unix:a:1"},
           {"unixs:///run/a", "unixs:///run/a", "tls:unix:/run/a"},
       }) {
    const Result<Url> url = Url::parse(text);
    ASSERT_TRUE(url) << text;
    EXPECT_EQ(url->text(), formatted);
    EXPECT_EQ(url->transport_address(), transport);
  }
  for (const char* bad : {"", "a:1", "://a:1", "ftp://a:1", "http://a", "http://:1", "http://[]:1", "http://a:1/b",
                          "http://a?:1", "http://::1:1", "unix", "unix://"}) {
    EXPECT_FALSE(Url::parse(bad)) << bad;
  }
}

TEST(AddressTest, ClassifiesHosts) {
  for (const auto& [host, ip, wildcard, loopback] : std::vector<std::tuple<std::string_view, bool, bool, bool>>{
           {"", false, false, false},
           {"localhost", false, false, true},
           {"127.example", false, false, false},
           {"127.0.0.256", false, false, false},
           {"127.1.2.3", true, false, true},
           {"10.0.0.1", true, false, false},
           {"0.0.0.0", true, true, false},
           {"::", true, true, false},
           {"0:0:0:0:0:0:0:0", true, true, false},
           {"::1", true, false, true},
           {"0:0:0:0:0:0:0:1", true, false, true},
           {"7f00::1", true, false, false},
       }) {
    EXPECT_EQ(std::tuple(is_ip(host), is_wildcard(host), is_loopback(host)), std::tuple(ip, wildcard, loopback))
        << host;
  }
}

TEST(AddressTest, SplitsUncheckedText) {
  for (const auto& [text, host, port] : TextTable<3>{
           {"", "", ""},
           {"a", "a", ""},
           {"unix:70000", "unix", "70000"},
           {"[::1]:2", "::1", "2"},
           {"[::1]", "::1", ""},
           {"::1", "::1", ""},
           {"[", "[", ""},
       }) {
    EXPECT_EQ(host_of(text), host);
    EXPECT_EQ(port_of(text), port) << text;
  }
  EXPECT_EQ(leading_address("a:1:2;[::1]:3"), "a:1");
  EXPECT_EQ(leading_address("[::1]:1:2|[::2]:1:2"), "[::1]:1");
}

}  // namespace
}  // namespace quorate::env
