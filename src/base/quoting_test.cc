#include "base/quoting.h"

#include <gtest/gtest.h>

namespace quorate {
namespace {

TEST(Quoting, PlainWordsNeedNoQuotes) {
  EXPECT_EQ(shell_word("n1=https://db-1.example:2380,n2=/a_b"), "n1=https://db-1.example:2380,n2=/a_b");
}

TEST(Quoting, OtherWordsAreQuoted) {
  EXPECT_EQ(shell_word(""), "''");
  EXPECT_EQ(shell_word("db 1$(touch x)"), "'db 1$(touch x)'");
  EXPECT_EQ(shell_word("it's"), R"('it'\''s')");
  EXPECT_EQ(shell_word("~/b"), "'~/b'");
  EXPECT_EQ(shell_word("=ls"), "'=ls'");
  EXPECT_EQ(shell_word("http://[::1]:2380"), "'http://[::1]:2380'");
  EXPECT_EQ(shell_word("Z\xc3\xbcrich"), "'Z\xc3\xbcrich'");
}

TEST(Quoting, WordsWithControlCharactersAreEscaped) {
  EXPECT_EQ(shell_word("a\n'b\\\x1b"), R"($'a\x0a\x27b\x5c\x1b')");
}

TEST(Quoting, TerminalTextKeepsAllScripts) {
  for (const char* text : {"", "a \\x1b 'b'", "Z\xc3\xbcrich", "\xe6\x9d\xb1\xe4\xba\xac", "\xf0\x9f\x98\x80"}) {
    EXPECT_EQ(terminal_text(text), text);
  }
}

TEST(Quoting, TerminalTextEscapesControlCharacters) {
  EXPECT_EQ(terminal_text("\x1b[2J\r\n\t\x7f"), R"(\x1b[2J\x0d\x0a\x09\x7f)");
  EXPECT_EQ(terminal_text(std::string(1, '\0')), R"(\x00)");
  EXPECT_EQ(terminal_text("\xc2\x9b"), R"(\xc2\x9b)");          // the one-character form of ESC [
  EXPECT_EQ(terminal_text("\xe2\x80\xa8"), R"(\xe2\x80\xa8)");  // line separator
  EXPECT_EQ(terminal_text("\xe2\x80\xae-\xe2\x80\xac"), R"(\xe2\x80\xae-\xe2\x80\xac)");  // right-to-left override
}

TEST(Quoting, TerminalTextEscapesInvalidUtf8) {
  EXPECT_EQ(terminal_text("\x9b"), R"(\x9b)");
  EXPECT_EQ(terminal_text("\xc3"), R"(\xc3)");
  EXPECT_EQ(terminal_text("\xc3("), R"(\xc3()");
  EXPECT_EQ(terminal_text("\xc1\x81"), R"(\xc1\x81)");                  // overlong
  EXPECT_EQ(terminal_text("\xed\xa0\x80"), R"(\xed\xa0\x80)");          // surrogate
  EXPECT_EQ(terminal_text("\xf4\x90\x80\x80"), R"(\xf4\x90\x80\x80)");  // above U+10FFFF
}

}  // namespace
}  // namespace quorate
