#include "zookeeper/config/java_properties.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

TEST(JavaProperties, ReadsWhatJavaReads) {
  const Properties read = parse_properties(
      "# a comment\n! another one = x\n\n  tickTime = 2000 \r\nserver.1=zoo1:2888:3888;2181\nclientPort:2181\n"
      "dataDir /var/lib/zookeeper\nlong=one,\\\n   two\nempty=\nkey\\ with\\:signs=a\\=b\\u00e9\ntickTime=3000\n"
      "path=C\\\\\n");
  EXPECT_EQ(read, (Properties{{"clientPort", "2181"},
                              {"dataDir", "/var/lib/zookeeper"},
                              {"empty", ""},
                              {"key with:signs", "a=b\u00e9"},
                              {"long", "one,two"},
                              {"path", "C\\"},
                              {"server.1", "zoo1:2888:3888;2181"},
                              {"tickTime", "3000"}}));
}

TEST(JavaProperties, ReadsSystemPropertiesAmongOtherFlags) {
  EXPECT_EQ(parse_java_flags("  -Xmx1g -Dzookeeper.skipACL=yes\t-Djute.maxbuffer=4194304 -Dflag "),
            (Properties{{"flag", ""}, {"jute.maxbuffer", "4194304"}, {"zookeeper.skipACL", "yes"}}));
}

TEST(JavaProperties, WholeNumbersHaveJavasForms) {
  EXPECT_EQ(java_integer("10"), 10);
  EXPECT_EQ(java_integer("0x10"), 16);
  EXPECT_EQ(java_integer("#10"), 16);
  EXPECT_EQ(java_integer("010"), 8);
  EXPECT_EQ(java_integer("-1"), -1);
  EXPECT_EQ(java_integer("0"), 0);
  for (const char* text : {"", "1k", "0x", "--1", "9999999999999999999"}) {
    EXPECT_FALSE(java_integer(text)) << text;
  }
}

}  // namespace
}  // namespace quorate::zookeeper
