#include "zookeeper/config/shell_script.h"

#include <gtest/gtest.h>

namespace quorate::zookeeper {
namespace {

/// The value of FLAGS after the script; "?" if the script is not understood.
std::string flags_after(std::string_view script) {
  const auto outer = [](const std::string& name) {
    const std::string value = name == "HOME" ? "/var" : "";
    return name == "UNKNOWN" ? std::nullopt : std::optional<std::string>(value);
  };
  const auto variables = run_assignments(script, {{"FLAGS", "-Dold=1"}}, outer);
  return variables ? variables->at("FLAGS") : "?";
}

TEST(ShellScript, AssignmentsAreExecuted) {
  EXPECT_EQ(flags_after(""), "-Dold=1");
  EXPECT_EQ(flags_after("#!/bin/sh\n# FLAGS=x\n\nFLAGS=-Da=b # and why\n"), "-Da=b");
  EXPECT_EQ(flags_after("export FLAGS=\"-Xmx1g $FLAGS\"\r\n"), "-Xmx1g -Dold=1");
  EXPECT_EQ(flags_after("FLAGS=\"-Da=1 \\\n  -Db=2\"; export FLAGS"), "-Da=1   -Db=2");
  EXPECT_EQ(flags_after("A='$x \"y\"' B=2\nFLAGS=\"${A}-$B\""), "$x \"y\"-2");
  EXPECT_EQ(flags_after("FLAGS+=\" -Dnew=${NEW:-2}\"\nulimit -n 4096"), "-Dold=1 -Dnew=2");
  EXPECT_EQ(flags_after("FLAGS=\"-Da=$HOME/x \\\"\\$y\\\" \\z\""), "-Da=/var/x \"$y\" \\z");
}

TEST(ShellScript, AnythingElseIsNotUnderstood) {
  for (const char* const script :
       {"if true; then\n  FLAGS=x\nfi", "FLAGS=$(cat file)", "FLAGS=`cat file`", "FLAGS=\"`cat file`\"", ". ./other",
        "FLAGS=x > file", "FLAGS=\"open", "FLAGS=$UNKNOWN/x", "FLAGS=${A%b}", "FLAGS=x command", "FLAGS=${A:-$B}",
        "[ -z x ] && FLAGS=x", "f() {\n}", "FLAGS=$"}) {
    EXPECT_EQ(flags_after(script), "?") << script;
  }
}

}  // namespace
}  // namespace quorate::zookeeper
