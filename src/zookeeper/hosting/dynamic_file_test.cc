#include "zookeeper/hosting/dynamic_file.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

/// The servers change from those of the file to those of `config`.
std::string file_after(std::string_view file, std::string_view config) {
  return with_servers(file, Ensemble::parse(file), Ensemble::parse(config), 1);
}

TEST(dynamic_file, keeps_what_an_operator_has_written) {
  const std::string file =
      "server.1=a:2888:3888:participant\nserver.2=new:2888:3888:participant\nserver.3=c:2888:3888\n";
  const auto servers = Ensemble::parse("server.1=a:2888:3888:participant\nserver.2=old:2888:3888:participant\n");
  EXPECT_EQ(with_servers(file, {}, servers, 1), file) << "after a start";
  EXPECT_EQ(with_servers(file, servers, servers, 1), file);
}

TEST(dynamic_file, of_a_copy_does_not_get_the_servers_of_the_original) {
  const std::string file = "server.1=test1:2888:3888:participant\nserver.2=test2:2888:3888:participant\n";
  const auto servers = Ensemble::parse(
      "server.1=a:2888:3888:participant\nserver.2=b:2888:3888:participant\nserver.3=c:2888:3888:participant\n");
  EXPECT_EQ(with_servers(file, {}, servers, 1), file);
  EXPECT_EQ(with_servers(file, servers, servers, 1), file);
}

TEST(dynamic_file, of_a_copy_gets_only_the_servers_that_join_the_copies) {
  const std::string file = "server.1=test1:2888:3888:participant\nserver.2=test2:2888:3888:participant\n";
  const std::string original =
      "server.1=a:2888:3888:participant\nserver.2=b:2888:3888:participant\nserver.3=c:2888:3888:participant\n";
  const std::string joined = "server.4=test4:2888:3888:participant\n";
  const auto servers = Ensemble::parse(original + joined);
  EXPECT_EQ(with_servers(file, Ensemble::parse(original), servers, 1), file + joined);
  EXPECT_EQ(with_servers(file + joined, {}, servers, 1), file + joined) << "after a restart";
}

TEST(dynamic_file, gets_the_servers_and_their_roles) {
  EXPECT_EQ(file_after("server.1=a:2888:3888:observer;2181\nserver.2=b:2888:3888:participant;2181\nserver.3=c:2888:"
                       "3888:participant;2181\n",
                       "server.1=a:2888:3888:participant;0.0.0.0:2181\nserver.2=e:2888:3888:participant;0.0.0.0:2181\n"
                       "server.4=d:2888:3888:observer\nversion=7"),
            "server.1=a:2888:3888:participant;2181\nserver.2=e:2888:3888:participant;0.0.0.0:2181\n"
            "server.4=d:2888:3888:observer\n");
}

TEST(dynamic_file, keeps_what_the_tree_does_not_know) {
  EXPECT_EQ(
      file_after("server.1=0.0.0.0:2888:3888;2181;2281\nserver.2=b:2888:3888|c:2888:3888\n",
                 "server.1=a:2888:2889:participant\nserver.2=b:2888:2889:participant\n"),
      "server.1=0.0.0.0:2888:3888:participant;2181;2281\nserver.2=b:2888:3888:participant|c:2888:3888:participant\n");
}

TEST(dynamic_file, keeps_the_own_line_and_is_not_written_without_a_change) {
  const std::string file = "# ours\nserver.1=a:2888:3888:participant\nserver.2=b:2888:3888:participant\n";
  EXPECT_EQ(file_after(file, "server.2=b:2888:3888:participant\n"), file);
}

}  // namespace
}  // namespace quorate::zookeeper
