#include "zookeeper/config/consensus_protocol.h"

#include <set>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"

namespace quorate::zookeeper {
namespace {

TEST(ZookeeperProtocolTest, EachProtocolHasAGroupOfItsOwn) {
  std::set<GroupId> groups;
  for (const consensus::Protocol* protocol : protocols::ordered()) {
    EXPECT_TRUE(is_zookeeper_group(zookeeper_group_of(*protocol)));
    groups.insert(zookeeper_group_of(*protocol));
  }
  EXPECT_EQ(groups.size(), protocols::ordered().size());
}

TEST(ZookeeperProtocolTest, AnExistingTreeKeepsItsProtocol) {
  const GroupId keys{1};
  EXPECT_EQ((*choose_zookeeper_protocol("", {&keys, 1}))->name(), "zab");
  EXPECT_EQ((*choose_zookeeper_protocol("raft", {&keys, 1}))->name(), "raft");
  const GroupId stored[] = {keys, zookeeper_group_of(*protocols::find("raft"))};
  EXPECT_EQ((*choose_zookeeper_protocol("", stored))->name(), "raft");
  EXPECT_EQ((*choose_zookeeper_protocol("raft", stored))->name(), "raft");
  EXPECT_EQ(choose_zookeeper_protocol("zab", stored).error().code, quorate::ErrorCode::foreign);
  const GroupId unknown{999'999};
  EXPECT_EQ(choose_zookeeper_protocol("", {&unknown, 1}).error().code, quorate::ErrorCode::foreign);
}

}  // namespace
}  // namespace quorate::zookeeper
