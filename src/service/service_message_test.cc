// Tests the encoding of messages between services, and duplicate detection.

#include "service/service_message.h"

#include <random>
#include <set>
#include <string>

#include <gtest/gtest.h>

#include "codec/added_fields.h"

namespace quorate::service {
namespace {

TEST(ServiceMessage, HeadAndItemsAreReadBack) {
  codec::Writer writer;
  write_head(writer, {.from = Incarnation(7), .to = Incarnation(9), .sequence = 11});
  write_item(writer, {.kind = ItemKind::propose, .detail = 3, .number = 1U << 30, .attempt = 5, .bytes = "request"});
  write_item(writer, {.kind = ItemKind::refuse, .detail = 2, .number = 6, .attempt = 7});
  codec::Reader reader(writer.view());
  MessageHead head;
  ASSERT_TRUE(read_head(reader, head));
  EXPECT_EQ(head.from, Incarnation(7));
  EXPECT_EQ(head.to, Incarnation(9));
  EXPECT_EQ(head.sequence, 11U);
  Item item;
  ASSERT_TRUE(read_item(reader, item));
  EXPECT_EQ(item.number, 1U << 30);
  EXPECT_EQ(item.attempt, 5U);
  EXPECT_EQ(item.bytes, "request");
  ASSERT_TRUE(read_item(reader, item));
  EXPECT_EQ(item.kind, ItemKind::refuse);
  EXPECT_TRUE(reader.finished());
}

TEST(ServiceMessage, AWriteForOneTermNamesIt) {
  codec::Writer writer;
  write_item(writer, {.kind = ItemKind::propose_in_term, .detail = 1, .number = 5, .term = Term(300), .bytes = "x"});
  write_item(writer, {.kind = ItemKind::hello});
  codec::Reader reader(writer.view());
  Item item;
  ASSERT_TRUE(read_item(reader, item));
  EXPECT_EQ(item.term, Term(300));
  EXPECT_EQ(item.bytes, "x");
  ASSERT_TRUE(read_item(reader, item));
  EXPECT_TRUE(item.term.is_none());
  EXPECT_TRUE(reader.finished());
}

TEST(ServiceMessage, BrokenBytesAreRefusedAtAnyPlace) {
  codec::Writer writer;
  write_head(writer, {.from = Incarnation(7), .to = Incarnation(9), .sequence = 11});
  write_item(writer, {.kind = ItemKind::propose, .detail = 3, .number = 300, .attempt = 5, .bytes = "request"});
  const std::string whole(writer.view());
  for (std::size_t size = 0; size < whole.size(); ++size) {
    codec::Reader reader(ByteView(whole).substr(0, size));
    MessageHead head;
    Item item;
    EXPECT_FALSE(read_head(reader, head) && read_item(reader, item)) << size;
  }
  for (const auto& [at, value] : {std::pair{0, 2}, {25, 0}, {25, 5}, {26, 0}}) {
    std::string damaged = whole;
    damaged[static_cast<std::size_t>(at)] = static_cast<char>(value);
    codec::Reader reader(damaged);
    MessageHead head;
    Item item;
    EXPECT_FALSE(read_head(reader, head) && read_item(reader, item) && !item.is_unknown) << at << " " << value;
  }
}

TEST(ServiceMessage, ItemsOfLaterVersionsAreSkipped) {
  constexpr auto kLaterKind = static_cast<ItemKind>(40);
  codec::Writer writer;
  write_item(writer, {.kind = kLaterKind, .detail = 7, .number = 300, .attempt = 5, .bytes = "what we do not know"});
  write_item(writer, {.kind = ItemKind::query, .detail = 200, .number = 1});
  write_item(writer, {.kind = ItemKind::refuse, .detail = 2, .number = 6, .attempt = 7});
  codec::Reader reader(writer.view());
  Item item;
  ASSERT_TRUE(read_item(reader, item));
  EXPECT_TRUE(item.is_unknown) << "its kind";
  ASSERT_TRUE(read_item(reader, item));
  EXPECT_TRUE(item.is_unknown) << "its detail";
  ASSERT_TRUE(read_item(reader, item));
  EXPECT_FALSE(item.is_unknown);
  EXPECT_EQ(item.number, 6U);
  EXPECT_TRUE(reader.finished());
}

TEST(ServiceMessage, AnItemMayHaveAddedFields) {
  constexpr auto kWithFields = static_cast<ItemKind>(0x80 | static_cast<std::uint8_t>(ItemKind::refuse));
  for (const bool is_critical : {false, true}) {
    codec::Writer fields;
    codec::write_added_field(fields, 1, "skipped");
    if (is_critical) {
      codec::write_critical_field(fields, 2, 9, "");
    }
    codec::Writer writer;
    write_item(writer, {.kind = kWithFields, .detail = 2, .number = 6});
    writer.sized_bytes(fields.view());
    write_item(writer, {.kind = ItemKind::hello});
    codec::Reader reader(writer.view());
    Item item;
    ASSERT_TRUE(read_item(reader, item));
    EXPECT_EQ(item.kind, ItemKind::refuse);
    EXPECT_EQ(item.number, 6U);
    EXPECT_EQ(item.is_unknown, is_critical);
    EXPECT_EQ(item.unknown_field, is_critical ? 2U : 0U);
    ASSERT_TRUE(read_item(reader, item));
    EXPECT_EQ(item.kind, ItemKind::hello);
    EXPECT_TRUE(reader.finished());
  }
}

TEST(SequenceWindow, TakesEachNumberAtMostOnce) {
  std::mt19937_64 random(3);
  SequenceWindow window;
  std::set<std::uint64_t> taken;
  std::uint64_t highest = 0;
  for (int i = 0; i < 100'000; ++i) {
    const std::uint64_t base = highest > 80 ? highest - 80 : 0;
    const std::uint64_t number = base + random() % (random() % 50 == 0 ? 300 : 84);
    const bool accepted = window.accept(number);
    if (accepted) {
      ASSERT_TRUE(taken.insert(number).second) << number;
    } else {
      ASSERT_TRUE(number == 0 || taken.contains(number) || number + 64 <= highest) << number;
    }
    highest = std::max(highest, accepted ? number : 0);
  }
}

}  // namespace
}  // namespace quorate::service
