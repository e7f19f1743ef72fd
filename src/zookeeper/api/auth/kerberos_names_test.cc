// Maps Kerberos principals to the user names in ACLs.

#include "zookeeper/api/auth/kerberos_names.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

std::string user(const std::string& client, bool removes_host, bool removes_realm,
                 const std::string& rules = "DEFAULT") {
  const auto parsed = parse_kerberos_rules(rules);
  EXPECT_TRUE(parsed) << parsed.error().text;
  return KerberosNames{.removes_host = removes_host, .removes_realm = removes_realm, .rules = *parsed}.user_of(client,
                                                                                                               "HERE");
}

TEST(KerberosNames, HostAndRealmMayBeRemoved) {
  EXPECT_EQ(user("hbase/node1@HERE", false, false), "hbase/node1@HERE");
  EXPECT_EQ(user("hbase/node1@HERE", true, false), "hbase@HERE");
  EXPECT_EQ(user("hbase/node1@HERE", false, true), "hbase/node1");
  EXPECT_EQ(user("hbase/node1@HERE", true, true), "hbase");
  EXPECT_EQ(user("alice@HERE", true, true), "alice");
}

TEST(KerberosNames, NobodyIsTakenForAUserOfThisRealm) {
  for (const std::string name : {"alice@ELSEWHERE", "alice/node1@ELSEWHERE", "alice\\@HERE@ELSEWHERE", "alice\\/x@HERE",
                                 "alice/a/b@HERE", "/a@HERE", "@HERE", "alice", ""}) {
    EXPECT_EQ(user(name, true, true), name);
  }
}

TEST(KerberosNames, TheFirstRuleThatFitsDecides) {
  const std::string rules =
      "RULE:[2:$1@$0](rs@HERE)s/.*/hbase/ RULE:[1:$1@$0](.*@ELSEWHERE)s/@.*//RULE:[1:$1](a.*)s/a/e/g\nDEFAULT";
  EXPECT_EQ(user("rs/node1@HERE", true, true, rules), "hbase");
  EXPECT_EQ(user("rs/node1@HERE", false, false, rules), "hbase/node1@HERE");
  EXPECT_EQ(user("rs@HERE", true, true, rules), "rs");
  EXPECT_EQ(user("bob@ELSEWHERE", true, true, rules), "bob");
  EXPECT_EQ(user("bob/x@ELSEWHERE", true, true, rules), "bob/x@ELSEWHERE");
  EXPECT_EQ(user("anna@HERE", true, true, rules), "enne");
  EXPECT_EQ(user("bob@HERE", true, true, "RULE:[1:$1@$0]"), "bob@HERE") << "no short name";
}

TEST(KerberosNames, ARuleGivesAShortNameOrLeavesTheFullName) {
  const struct {
    const char* rule;
    const char* client;
    const char* expected;
  } rows[] = {
      {"RULE:[2:$2]", "a/b@HERE", "b"},
      {"RULE:[2:$1$3$]", "a/b@HERE", "a$"},
      {"RULE:[3:$1]", "a/b@HERE", "a/b@HERE"},
      {"RULE:[1:$1]s/a/e/", "anna@HERE", "enna"},
      {"RULE:[1:$1]s/a//", "a@HERE", "a@HERE"},
      {"RULE:[1:$1@HERE]", "a@ELSEWHERE", "a@ELSEWHERE"},
      {"RULE:[1:admin]", "a/b/c@HERE", "a/b/c@HERE"},
  };
  for (const auto& row : rows) {
    EXPECT_EQ(user(row.client, true, true, row.rule), row.expected) << row.rule;
  }
  EXPECT_EQ(user("alice@HERE", false, true), "alice");
}

TEST(KerberosNames, MistakesInRulesAreNamed) {
  for (const std::string text :
       {"default", "DEFAULT RULE:", "RULE:[x:$1]", "RULE:[1:$1](a", "RULE:[1:$1](*)", "RULE:[1:$1]s/a"}) {
    EXPECT_FALSE(parse_kerberos_rules(text)) << text;
  }
}

}  // namespace
}  // namespace quorate::zookeeper
