#include "server/config/members_file.h"

#include <cstdio>
#include <fstream>

#include <gtest/gtest.h>
#include <unistd.h>

namespace quorate::server {
namespace {

class MembersFileTest : public testing::Test {
 protected:
  ~MembersFileTest() override { std::remove(path_.c_str()); }

  void write(const std::string& text) const { std::ofstream(path_) << text; }
  std::string error_of(const std::string& text) const {
    write(text);
    const Result<MembersFile> file = read_members_file(path_);
    return file ? "" : file.error().text.substr(file.error().text.find(path_) + path_.size());
  }
  [[nodiscard]] MemberOptions member(const std::string& name) const {
    return {.name = name, .advertise_peer_urls = {Url{"http", name, 1}}, .members_file = path_};
  }

  const std::string path_ = testing::TempDir() + "quorate_members_" + std::to_string(::getpid());
};

TEST_F(MembersFileTest, AnErrorNamesTheLine) {
  EXPECT_EQ(error_of("# none\n\n"), " lists no member");
  EXPECT_EQ(error_of("a=http://a:1\na=http://b:1"), ", line 2: a is listed twice");
  EXPECT_EQ(error_of("a=http://a:1\nb=http://a:1"), ", line 2: b has the URL of a");
  for (const char* line :
       {"a", "=http://a:1", "a b=http://a:1", "a=b", "a=", "force-new-cluster a", "force-new-cluster a/x"}) {
    EXPECT_TRUE(error_of(line).starts_with(", line 1: ")) << line;
  }
}

TEST_F(MembersFileTest, TheLastReadableListStaysInForce) {
  write("a=http://a:1\n");
  MemberOptions options = member("b");
  ASSERT_TRUE(complete_options(options));
  EXPECT_EQ(options.server_file->read()->size(), 1U) << "an unlisted server does not list itself";
  write("a=http://a:1\r\nb=http://b:1\r\n");
  EXPECT_EQ(options.server_file->read()->size(), 2U);
  write("");
  EXPECT_EQ(options.server_file->read()->size(), 2U);
}

TEST_F(MembersFileTest, NoPartOfAMarkedFileCounts) {
  const std::string whole = "# begin members\na=http://a:2380\nb=http://b:2380\n# end members";
  for (std::size_t size = 0; size < whole.size(); ++size) {
    EXPECT_NE(error_of(whole.substr(0, size)), "") << size;
  }
  EXPECT_EQ(error_of(whole), "");
}

TEST_F(MembersFileTest, ALineThatIsCutShortChangesNoAddress) {
  write(
      "\xEF\xBB\xBF"
      "a = http://a:2380\rb=http://b:2380");
  MemberOptions options = member("c");
  ASSERT_TRUE(complete_options(options));
  const auto port_of_b = [&](const std::string& line) {
    write("a=http://a:2380\n" + line);
    return options.server_file->read()->back().peer_urls.front().port;
  };
  EXPECT_EQ(port_of_b("b=http://b:23"), 2380);
  EXPECT_EQ(port_of_b(""), 2380);
  EXPECT_EQ(port_of_b("b=http://b:238"), 2380);
  EXPECT_EQ(port_of_b("b=http://b:2390"), 2390);
  EXPECT_EQ(port_of_b("b=http://b:23\n"), 23);
}

TEST_F(MembersFileTest, OnlyTheNamedMemberForcesANewCluster) {
  write("a=http://a:1\nb=http://b:1\nforce-new-cluster b/1f\n");
  MemberOptions a = member("a");
  MemberOptions b = member("b");
  ASSERT_TRUE(complete_options(a) && complete_options(b));
  EXPECT_TRUE(a.server_file->recovery_id == 0);
  EXPECT_EQ(b.server_file->recovery_id, 0x1FU);
}

TEST_F(MembersFileTest, NoOtherFlagMayNameTheMembers) {
  write("a=http://a:1\n");
  MemberOptions options = member("a");
  options.initial_cluster = {{"a", options.advertise_peer_urls}};
  EXPECT_FALSE(complete_options(options));
}

}  // namespace
}  // namespace quorate::server
