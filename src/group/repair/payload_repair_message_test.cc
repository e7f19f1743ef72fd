#include "group/repair/payload_repair_message.h"

#include <string>

#include <gtest/gtest.h>

#include "codec/added_fields.h"

namespace quorate::group {
namespace {

std::string joined(const PayloadRepairMessage& message) {
  std::string bytes;
  for (const Buffer& part : encode_payload_repair_message(message)) {
    bytes.append(part.view());
  }
  return bytes;
}

std::optional<PayloadRepairMessage> read(const std::string& bytes) {
  return decode_payload_repair_message(Buffer::copy_of(bytes));
}

TEST(PayloadRepairMessage, ReadsBackWhatWasWritten) {
  const PayloadRequest question{{{LogIndex(7), Term(2)}, {LogIndex(70'000), Term(3)}}};
  const auto requested = read(joined(question));
  ASSERT_TRUE(requested.has_value());
  EXPECT_EQ(std::get<PayloadRequest>(*requested).entries, question.entries);
  EXPECT_FALSE(std::get<PayloadRequest>(*requested).accepts_snapshot);
  EXPECT_TRUE(std::get<PayloadRequest>(read(joined(PayloadRequest{question.entries, true})).value()).accepts_snapshot);

  const auto decoded = read(joined(PayloadResponse{{LogIndex(7), Term(2)}, Buffer::copy_of("payload")}));
  ASSERT_TRUE(decoded.has_value());
  EXPECT_EQ(std::get<PayloadResponse>(*decoded).entry, (EntryId{LogIndex(7), Term(2)}));
  EXPECT_EQ(std::get<PayloadResponse>(*decoded).payload.view(), "payload");

  const auto not_needed = read(joined(PayloadNotNeeded{}));
  ASSERT_TRUE(not_needed.has_value());
  EXPECT_TRUE(std::holds_alternative<PayloadNotNeeded>(*not_needed));
}

TEST(PayloadRepairMessage, SkipsAddedFieldsAndNamesACriticalOne) {
  for (const bool is_critical : {false, true}) {
    codec::Writer fields;
    codec::write_added_field(fields, 2, "skipped");
    if (is_critical) {
      codec::write_critical_field(fields, 6, 9, "");
    }
    codec::Writer response;  // of kind 4: the fields are before the payload
    response.bytes("\4\7\2");
    response.sized_bytes(fields.view());
    response.bytes("payload");
    for (const std::string& bytes : {joined(PayloadRequest{{{LogIndex(7), Term(2)}}}) + std::string(fields.view()),
                                     joined(PayloadNotNeeded{}) + std::string(fields.view()), response.take()}) {
      codec::UnknownField unknown;
      const auto message = decode_payload_repair_message(Buffer::copy_of(bytes), &unknown);
      ASSERT_EQ(message.has_value(), !is_critical);
      EXPECT_EQ(unknown.number, is_critical ? 6U : 0U);
      if (message && std::holds_alternative<PayloadResponse>(*message)) {
        EXPECT_EQ(std::get<PayloadResponse>(*message).payload.view(), "payload");
      }
    }
  }
}

TEST(PayloadRepairMessage, InvalidBytesDoNotDecode) {
  const std::string question = joined(PayloadRequest{{{LogIndex(7), Term(2)}, {LogIndex(8), Term(2)}}});
  for (std::size_t size = 0; size < question.size(); ++size) {
    EXPECT_FALSE(read(question.substr(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(read(question + "x").has_value()) << "more than it says";
  EXPECT_FALSE(read(joined(PayloadRequest{})).has_value()) << "asks for nothing";
  EXPECT_FALSE(read(joined(PayloadRequest{{EntryId()}})).has_value()) << "no entry has index 0";
  PayloadRequest large;
  large.entries.assign(kMaxEntriesPerRequest + 1, {LogIndex(1), Term(1)});
  EXPECT_FALSE(read(joined(large)).has_value()) << "asks for too much";
  EXPECT_FALSE(read(joined(PayloadResponse{EntryId(), Buffer::copy_of("payload")})).has_value());
  EXPECT_FALSE(read(joined(PayloadNotNeeded{}) + "x").has_value());
  EXPECT_FALSE(read("\x09").has_value()) << "an unknown kind";
}

}  // namespace
}  // namespace quorate::group
