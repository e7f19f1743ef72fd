// Users in JAAS files.

#include "zookeeper/config/java_logins.h"

#include <gtest/gtest.h>

namespace quorate::server {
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

TEST(JavaLogins, ASectionHasUsers) {
  const auto logins = parse_java_logins(kFile, "Server");
  ASSERT_TRUE(logins && *logins);
  EXPECT_EQ((*logins)->users, (Properties{{"super", "super secret"}, {"alice", "a\"b=;"}, {"bob", "word"}}));
  EXPECT_FALSE((*logins)->kerberos);
  EXPECT_EQ(parse_java_logins(kFile, "Client")->value().users, Properties());
}

TEST(JavaLogins, ASectionMayHaveAKeyForKerberos) {
  const auto key = [](const std::string& options) {
    const auto logins = parse_java_logins(
        "Server { com.sun.security.auth.module.Krb5LoginModule required " + options + "; };", "Server");
    return logins ? (*logins)->kerberos : std::nullopt;
  };
  const auto named = key(R"(useKeyTab=true keyTab="/z.keytab" storeKey=true useTicketCache=false principal="z/h@R")");
  ASSERT_TRUE(named);
  EXPECT_EQ(named->file, "/z.keytab");
  EXPECT_EQ(named->principal, "z/h@R");
  EXPECT_EQ(key("useKeyTab=TRUE principal=\"*\"").value().principal, "");
  EXPECT_FALSE(key("useTicketCache=true"));
}

TEST(JavaLogins, WithoutTheSectionThereIsNothing) {
  EXPECT_FALSE(parse_java_logins(kFile, "Other").value());
  EXPECT_FALSE(parse_java_logins("", "Server").value());
}

TEST(JavaLogins, MistakesAreNamed) {
  for (const std::string_view text :
       {"Server", "Server { ", "Server { M required", "Server { M required user_a", "Server { M required user_a=\"1\"",
        "Server { M required user_a \"1\"; };", "Other { M required", "Other { M required; } Server"}) {
    const auto users = parse_java_logins(text, "Server");
    EXPECT_FALSE(users) << text;
  }
}

}  // namespace
}  // namespace quorate::server
