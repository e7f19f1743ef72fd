#include "server/config/environment_file.h"

#include <gtest/gtest.h>

namespace quorate::server {
namespace {

TEST(EnvironmentFileTest, ReadsValuesAsSystemdDoes) {
  const std::pair<std::string_view, std::string_view> rows[] = {
      {"A=n1,n2", "n1,n2"},
      {"  A = a b \t\r\n", "a b"},
      {"A=", ""},
      {"A=1\nA=2\n", "2"},
      {"# A=1\n; A=2\n\nA=3 # no comment", "3 # no comment"},
      {"A=a\\\nb", "ab"},
      {"A=a\\ ", "a "},
      {"A=a\"b\" $B", "a\"b\" $B"},
      {"A='a \\\" \nb' ", "a \\\" \nb"},
      {"A=\"\\\"\\$\\n\\\nb\" 'c'd", "\"$\\nbcd"},
      {"#B=1 \\\n#  2\nA=1", "1"},
  };
  for (const auto& [text, value] : rows) {
    const EnvironmentFile file = parse_environment_file(text);
    EXPECT_EQ(file.values, (decltype(file.values){{"A", std::string(value)}})) << text;
    EXPECT_EQ(file.mistake, "") << text;
  }
}

TEST(EnvironmentFileTest, NamesTheLineOfAMistakeAndContinues) {
  for (const std::string line : {"export B=s3cret", "B s3cret", "=s3cret", "1B=s3cret", "# s3cret \\"}) {
    const EnvironmentFile file = parse_environment_file("\n" + line + "\nA=1\n");
    EXPECT_TRUE(file.mistake.starts_with("line 2: ") && !file.mistake.contains("s3cret")) << line;
    EXPECT_EQ(file.values, (decltype(file.values){{"A", "1"}})) << line;
  }
  EXPECT_EQ(parse_environment_file("A=1\nB=\"x\nC=2\n").mistake, "line 2: a quote is not closed");
  EXPECT_TRUE(parse_environment_file("\xEF\xBB\xBFX=1\n").mistake.contains("byte order mark"));
}

}  // namespace
}  // namespace quorate::server
