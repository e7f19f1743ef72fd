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

TEST(JaasSection, ValuesAreReadAsJavaDoes) {
  const auto password = [](const std::string& value) {
    const auto jaas =
        parse_jaas_config("Server {\n M required\n user_a=" + value + "\n;};", "Server", {{"p", "x"}, {"e", ""}});
    return jaas ? (*jaas)->users.at("a") : jaas.error().text;
  };
  EXPECT_EQ(password(R"("a${p}${/}${e}b")"), "ax/b");
  EXPECT_EQ(password(R"("$p${{p}}${p")"), "$p${{p}}${p");
  EXPECT_EQ(password(R"("\t\101\\\q'")"), "\tA\\q'");
  EXPECT_EQ(password("word// why"), "word");
  EXPECT_TRUE(password(R"("${absent}")").starts_with("line 3: user_a refers to a system property that is not set"));
  EXPECT_TRUE(password(R"("${e}")").ends_with("is empty"));
  EXPECT_TRUE(password("'secret'").starts_with("line 3: user_a has single quotes"));
  EXPECT_TRUE(password("\"open").starts_with("line 3: section 'Server' must have the form"));
  EXPECT_TRUE(parse_jaas_config("# our users", "Server").error().text.ends_with("use `//`"));
  EXPECT_FALSE(parse_jaas_config("Server { M required; }; Server { M required user_a=b; };", "Server"));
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
