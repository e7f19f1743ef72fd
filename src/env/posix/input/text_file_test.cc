#include "env/posix/input/text_file.h"

#include <gtest/gtest.h>

namespace quorate::posix {
namespace {

using namespace std::string_view_literals;

TEST(TextFile, EveryEditorGivesTheSameText) {
  for (const std::string_view saved : {"é\n\nb\n"sv, "é\r\n\r\nb\r\n"sv, "é\r\rb\r"sv, "\xEF\xBB\xBFé\r\n\nb\r"sv,
                                       "\xFF\xFE\xE9\0\r\0\n\0\n\0b\0\n\0"sv, "\xFE\xFF\0\xE9\0\n\0\n\0b\0\n"sv}) {
    EXPECT_EQ(normalize_text(saved).value_or("error"), "é\n\nb\n");
  }
  EXPECT_EQ(normalize_text("\xFF\xFE\x3D\xD8\x11\xDD"sv).value_or("error"), "\U0001F511");
  EXPECT_EQ(normalize_text(" caf\xE9 ").value_or("error"), " caf\xE9 ");
}

TEST(TextFile, WhatIsNotTextIsRefused) {
  for (const std::string_view saved : {"a\0b\0"sv, "\xFF\xFEx"sv, "\xFF\xFE\x3D\xD8x\0"sv}) {
    EXPECT_FALSE(normalize_text(saved));
  }
}

TEST(TextFile, AnErrorNamesThePathAndTheCause) {
  EXPECT_EQ(read_text_file("/nonexistent/x").error().code, ErrorCode::not_found);
  EXPECT_EQ(read_text_file("/").error().text, "cannot read '/': Is a directory");
  EXPECT_EQ(read_small_file("/dev/zero").error().text, "cannot read '/dev/zero': it is larger than 64 MiB");
  EXPECT_EQ(read_text_file("/dev/null").value_or("error"), "");
}

TEST(TextFile, LinesKeepTheirNumbers) {
  const std::vector<TextLine> lines = content_lines("# why\n\n  a b \n\t\nc");
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0].number, 3U);
  EXPECT_EQ(lines[0].text, "a b");
  EXPECT_EQ(lines[1].number, 5U);
}

}  // namespace
}  // namespace quorate::posix
