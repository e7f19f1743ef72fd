#include "server/config/consensus_protocol.h"

#include <filesystem>

#include <gtest/gtest.h>

#include "consensus/protocols/protocols.h"
#include "env/posix/data_directory.h"

namespace quorate::server {
namespace {

class ProtocolChoiceTest : public ::testing::Test {
 protected:
  ProtocolChoiceTest() { options_.data_dir = std::filesystem::path(::testing::TempDir()) / "quorate_protocol_choice"; }
  ~ProtocolChoiceTest() override { std::filesystem::remove_all(options_.data_dir); }

  void make_directory(std::string protocol) {
    const auto made = posix::DataDirectory::open(options_.data_dir, {ClusterId(1), NodeId(1), std::move(protocol)},
                                                 {.members = {{NodeId(1), "http://a:1"}}});
    ASSERT_TRUE(made.has_value()) << made.error().text;
  }
  std::string choice() {
    const Result<const consensus::Protocol*> chosen = choose_protocol(options_);
    return chosen ? std::string((*chosen)->name()) : chosen.error().text;
  }

  const std::string default_{protocols::default_protocol().name()};
  const std::string last_{protocols::all().back()->name()};
  MemberOptions options_;
};

TEST_F(ProtocolChoiceTest, ANewClusterUsesTheGivenProtocolOrTheDefault) {
  EXPECT_EQ(choice(), default_);
  options_.consensus = last_;
  EXPECT_EQ(choice(), last_);
}

TEST_F(ProtocolChoiceTest, AClusterKeepsItsProtocol) {
  make_directory(last_);
  EXPECT_EQ(choice(), last_);
  options_.consensus = last_;
  EXPECT_EQ(choice(), last_);
}

TEST_F(ProtocolChoiceTest, AnotherProtocolIsRefusedNamingBoth) {
  make_directory("another");
  options_.consensus = default_;
  EXPECT_EQ(choice(), "data directory '" + options_.data_dir +
                          "' belongs to a cluster that runs another, but --consensus=" + default_ +
                          " specifies a different protocol; a cluster's protocol is fixed at bootstrap: omit "
                          "--consensus, or create a new cluster with an empty --data-dir");
  options_.consensus.clear();
  EXPECT_EQ(choice(), "data directory '" + options_.data_dir +
                          "' belongs to a cluster that runs another, which this binary does not support (it supports " +
                          protocols::names() + "); use the binary that created the directory");
}

}  // namespace
}  // namespace quorate::server
