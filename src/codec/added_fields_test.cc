#include "codec/added_fields.h"

#include <string>

#include <gtest/gtest.h>

namespace quorate::codec {
namespace {

std::string some_fields() {
  Writer writer;
  write_added_field(writer, 1, "one");
  write_added_field(writer, 5, "");
  write_added_field(writer, 300, "three hundred");
  return writer.take();
}

TEST(AddedFields, unknown_ones_are_skipped) {
  const std::string bytes = some_fields();
  Reader reader(bytes);
  EXPECT_TRUE(skip_added_fields(reader));
  EXPECT_TRUE(reader.finished());
  Reader nothing{ByteView()};
  EXPECT_TRUE(skip_added_fields(nothing)) << "no fields are no bytes";
}

TEST(AddedFields, known_ones_are_found_among_others) {
  const std::string bytes = some_fields();
  Reader reader(bytes);
  AddedFields fields;
  EXPECT_EQ(fields.find(reader, 1), "one");
  EXPECT_EQ(fields.find(reader, 2), std::nullopt);
  EXPECT_EQ(fields.find(reader, 300), "three hundred");
  EXPECT_EQ(fields.find(reader, 301), std::nullopt);
  EXPECT_TRUE(fields.finish(reader));
}

TEST(AddedFields, an_unknown_critical_one_is_refused_and_named) {
  Writer writer;
  write_added_field(writer, 1, "one");
  write_critical_field(writer, 7, 3, "seven");
  const std::string bytes = writer.take();
  Reader reader(bytes);
  UnknownField unknown;
  EXPECT_FALSE(skip_added_fields(reader, &unknown));
  EXPECT_EQ(unknown.number, 7U);
  EXPECT_EQ(unknown.version, 3U);
  EXPECT_EQ(unknown.text().substr(0, 49), "field 7, which version 3 has added; this program ");

  Reader again(bytes);
  AddedFields fields;
  EXPECT_EQ(fields.find(again, 7), "seven") << "a reader that knows it gets its bytes";
  EXPECT_TRUE(fields.finish(again));
  EXPECT_FALSE(fields.unknown().is_present());
}

TEST(AddedFields, before_free_bytes_they_have_a_size) {
  Writer writer;
  writer.sized_bytes(some_fields());
  writer.bytes("free bytes");
  Reader reader(writer.view());
  EXPECT_TRUE(skip_sized_added_fields(reader));
  EXPECT_EQ(reader.rest(), "free bytes");

  Writer critical;
  write_critical_field(critical, 2, 9, "");
  Writer outer;
  outer.sized_bytes(critical.view());
  outer.bytes("free bytes");
  Reader refusing(outer.view());
  UnknownField unknown;
  EXPECT_FALSE(skip_sized_added_fields(refusing, &unknown));
  EXPECT_EQ(unknown.number, 2U);
  EXPECT_FALSE(refusing.ok());
}

TEST(AddedFields, other_bytes_are_refused) {
  const std::string whole = some_fields();
  for (const std::string& bytes :
       {std::string(1, '\0'), std::string("\0\0", 2), std::string("\1\0", 2), whole.substr(0, whole.size() - 1),
        whole + whole, whole + "?", std::string("\3\0", 2), std::string("\2\xFF\xFF\xFF\xFF\x7F", 6)}) {
    Reader reader(bytes);
    UnknownField unknown;
    EXPECT_FALSE(skip_added_fields(reader, &unknown)) << testing::PrintToString(bytes);
    EXPECT_FALSE(unknown.is_present());
  }
}

}  // namespace
}  // namespace quorate::codec
