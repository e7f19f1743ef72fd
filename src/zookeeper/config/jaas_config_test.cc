// Users in JAAS files.

#include "zookeeper/config/jaas_config.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

constexpr std::string_view kFile = R"(
// for clients
Client { org.apache.zookeeper.server.auth.DigestLoginModule required username="x" password="}"; };
Server {
    org.apache.zookeeper.server.auth.DigestLoginModule required
    user_super="super secret"  /* user_old="1" */
    user_alice="a\"b=;";
    other.Module optional debug=true user_bob=word;
};)";

TEST(JaasSection, ASectionHasUsers) {
  const auto jaas = parse_jaas_config(kFile, "Server");
  ASSERT_TRUE(jaas && *jaas);
  EXPECT_EQ((*jaas)->users, (Properties{{"super", "super secret"}, {"alice", "a\"b=;"}, {"bob", "word"}}));
  EXPECT_FALSE((*jaas)->kerberos);
  EXPECT_EQ(parse_jaas_config(kFile, "Client")->value().users, Properties());
}

TEST(JaasSection, ASectionMayHaveAKeyForKerberos) {
  const auto key = [](const std::string& options) {
    const auto jaas = parse_jaas_config(
        "Server { com.sun.security.auth.module.Krb5LoginModule required " + options + "; };", "Server");
    return jaas ? (*jaas)->kerberos : std::nullopt;
  };
  const auto named = key(R"(useKeyTab=true keyTab="/z.keytab" storeKey=true useTicketCache=false principal="z/h@R")");
  ASSERT_TRUE(named);
  EXPECT_EQ(named->file, "/z.keytab");
  EXPECT_EQ(named->principal, "z/h@R");
  EXPECT_EQ(key("useKeyTab=TRUE principal=\"*\"").value().principal, "");
  EXPECT_FALSE(key("useTicketCache=true"));
}

TEST(JaasSection, WithoutTheSectionThereIsNothing) {
  EXPECT_FALSE(parse_jaas_config(kFile, "Other").value());
  EXPECT_FALSE(parse_jaas_config("", "Server").value());
}

TEST(JaasSection, MistakesAreNamed) {
  for (const std::string_view text :
       {"Server", "Server { ", "Server { M required", "Server { M required user_a", "Server { M required user_a=\"1\"",
        "Server { M required user_a \"1\"; };", "Other { M required", "Other { M required; } Server"}) {
    const auto users = parse_jaas_config(text, "Server");
    EXPECT_FALSE(users) << text;
  }
}

}  // namespace
}  // namespace quorate::zookeeper
