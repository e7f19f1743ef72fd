// SRV records as a name server sends them, and the cluster that etcd would make of them.

#include "etcd/hosting/srv_discovery.h"

#include <gtest/gtest.h>

namespace quorate::etcd {
namespace {

using namespace std::string_literals;  // NOLINT(google-build-using-namespace)

/// A DNS response for "a.test." with two records; the hosts are "n2.a.test." and "n1.a.test.".
std::string response() {
  const std::string head = "\x12\x34\x81\x80\0\1\0\2\0\0\0\0"s;
  const std::string question = "\1a\4test\0\0\x21\0\1"s;
  const auto record = [](const std::string& host, const std::string& port) {
    const std::string data = "\0\0\0\0"s + port + host + "\xC0\x0C"s;
    return "\xC0\x0C\0\x21\0\1\0\0\0\x3C\0"s + static_cast<char>(data.size()) + data;
  };
  return head + question + record("\2n2", "\x09\x4C") + record("\2n1", "\x09\x4B");
}

TEST(SrvDiscovery, NamesAreEtcds) {
  EXPECT_EQ(srv_name("http", "", "example.com"), "_etcd-server._tcp.example.com");
  EXPECT_EQ(srv_name("https", "blue", "example.com"), "_etcd-server-ssl-blue._tcp.example.com");
}

TEST(SrvDiscovery, ReadsHostsAndPorts) {
  const Result<std::vector<SrvRecord>> records = parse_srv_response(response());
  ASSERT_TRUE(records.has_value());
  EXPECT_EQ(*records, (std::vector<SrvRecord>{{"n1.a.test", 2379}, {"n2.a.test", 2380}}));
  EXPECT_FALSE(parse_srv_response("short").has_value());
  for (std::size_t size = 12; size < response().size(); ++size) {
    EXPECT_FALSE(parse_srv_response(response().substr(0, size)).has_value()) << size;
  }
}

TEST(SrvDiscovery, ThisMemberIsFoundByItsAddress) {
  server::MemberOptions options;
  options.name = "me";
  options.advertise_peer_urls = {{"http", "127.0.0.1", 2380}};
  const auto members = members_of({{"127.0.0.2", 2380}, {"localhost", 2380}, {"127.0.0.3", 2380}}, "http", options);
  ASSERT_TRUE(members.has_value());
  ASSERT_EQ(members->size(), 3U);
  EXPECT_EQ((*members)[0].name, "0");
  EXPECT_EQ((*members)[1].name, "me");
  EXPECT_EQ((*members)[1].peer_urls[0].text(), "http://localhost:2380");
  EXPECT_EQ((*members)[2].name, "1");
}

}  // namespace
}  // namespace quorate::etcd
