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
  const PayloadQuestion question{{{LogIndex(7), Term(2)}, {LogIndex(70'000), Term(3)}}};
  const auto asked = read(joined(question));
  ASSERT_TRUE(asked.has_value());
  EXPECT_EQ(std::get<PayloadQuestion>(*asked).entries, question.entries);
  EXPECT_FALSE(std::get<PayloadQuestion>(*asked).takes_snapshot);
  EXPECT_TRUE(std::get<PayloadQuestion>(read(joined(PayloadQuestion{question.entries, true})).value()).takes_snapshot);

  const auto answered = read(joined(PayloadAnswer{{LogIndex(7), Term(2)}, Buffer::copy_of("payload")}));
  ASSERT_TRUE(answered.has_value());
  EXPECT_EQ(std::get<PayloadAnswer>(*answered).entry, (EntryId{LogIndex(7), Term(2)}));
  EXPECT_EQ(std::get<PayloadAnswer>(*answered).payload.view(), "payload");

  const auto needless = read(joined(PayloadNeedless{}));
  ASSERT_TRUE(needless.has_value());
  EXPECT_TRUE(std::holds_alternative<PayloadNeedless>(*needless));
}

TEST(PayloadRepairMessage, SkipsAddedFieldsAndNamesACriticalOne) {
  for (const bool is_critical : {false, true}) {
    codec::Writer fields;
    codec::write_added_field(fields, 2, "skipped");
    if (is_critical) {
      codec::write_critical_field(fields, 6, 9, "");
    }
    codec::Writer answer;  // of kind 4: the fields are before the payload
    answer.bytes("\4\7\2");
    answer.sized_bytes(fields.view());
    answer.bytes("payload");
    for (const std::string& bytes : {joined(PayloadQuestion{{{LogIndex(7), Term(2)}}}) + std::string(fields.view()),
                                     joined(PayloadNeedless{}) + std::string(fields.view()), answer.take()}) {
      codec::UnknownField unknown;
      const auto message = decode_payload_repair_message(Buffer::copy_of(bytes), &unknown);
      ASSERT_EQ(message.has_value(), !is_critical);
      EXPECT_EQ(unknown.number, is_critical ? 6U : 0U);
      if (message && std::holds_alternative<PayloadAnswer>(*message)) {
        EXPECT_EQ(std::get<PayloadAnswer>(*message).payload.view(), "payload");
      }
    }
  }
}

TEST(PayloadRepairMessage, InvalidBytesDoNotDecode) {
  const std::string question = joined(PayloadQuestion{{{LogIndex(7), Term(2)}, {LogIndex(8), Term(2)}}});
  for (std::size_t size = 0; size < question.size(); ++size) {
    EXPECT_FALSE(read(question.substr(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(read(question + "x").has_value()) << "more than it says";
  EXPECT_FALSE(read(joined(PayloadQuestion{})).has_value()) << "asks for nothing";
  EXPECT_FALSE(read(joined(PayloadQuestion{{EntryId()}})).has_value()) << "no entry has index 0";
  PayloadQuestion large;
  large.entries.assign(kMostAskedAtOnce + 1, {LogIndex(1), Term(1)});
  EXPECT_FALSE(read(joined(large)).has_value()) << "asks for too much";
  EXPECT_FALSE(read(joined(PayloadAnswer{EntryId(), Buffer::copy_of("payload")})).has_value());
  EXPECT_FALSE(read(joined(PayloadNeedless{}) + "x").has_value());
  EXPECT_FALSE(read("\x09").has_value()) << "an unknown kind";
}

}  // namespace
}  // namespace quorate::group
