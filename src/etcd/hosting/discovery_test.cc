#include "etcd/hosting/discovery.h"

#include <gtest/gtest.h>

namespace quorate::etcd {
namespace {

TEST(Discovery, TheFirstThatRegisteredAreTheCluster) {
  const std::vector<RegisteredMember> members = {
      {"m/a", "n1=http://a:1", 9}, {"m/b", "n2=http://b:1,n2=http://b:2", 5}, {"m/c", "n3=http://c:1", 12}};
  EXPECT_EQ(cluster_of(members, 2, "m/a").value(), "n2=http://b:1,n2=http://b:2,n1=http://a:1");
  EXPECT_FALSE(cluster_of(members, 2, "m/c").has_value());
}

TEST(Discovery, ReadsTheRegistry) {
  const std::string pair = "\x0A\x01k\x10\x07\x2A\x02vv";
  const std::vector<RegisteredMember> members =
      read_registry("\x0A\x02\x18\x05\x12" + std::string(1, static_cast<char>(pair.size())) + pair + "\x20\x01");
  ASSERT_EQ(members.size(), 1U);
  EXPECT_EQ(members[0].key, "k");
  EXPECT_EQ(members[0].value, "vv");
  EXPECT_EQ(members[0].create_revision, 7);
}

}  // namespace
}  // namespace quorate::etcd
