#include "consensus/raft/wire.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/contract/message_fields.h"
#include "consensus/contract/wire_checks_for_test.h"
#include "consensus/raft/messages_for_test.h"

namespace quorate::raft {
namespace {

TEST(raft_wire, reads_back_every_message) {
  const std::vector<Message> messages = one_of_each();
  ASSERT_EQ(messages.size(), std::variant_size_v<Message>);
  for (std::size_t i = 0; i < messages.size(); ++i) {
    ASSERT_EQ(messages[i].index(), i) << "one of each, in order";
    const Buffer bytes = encode(messages[i]);
    const std::optional<Message> decoded = decode(bytes.view());
    ASSERT_TRUE(decoded.has_value()) << i;
    EXPECT_EQ(decoded->index(), i);
    EXPECT_EQ(encode(*decoded), bytes) << i;
  }
}

TEST(raft_wire, the_bytes_are_these) {
  EXPECT_EQ(encode(TimeoutNow{Term(300)}).view(), std::string("\1\15\xAC\2", 4));
  EXPECT_EQ(encode(AppendEntries{Term(2), {LogIndex(1), Term(1)}, LogIndex(1)}).view(), std::string("\1\5\2\1\1\1", 6));
  EXPECT_EQ(encode(Quiesce{Term(2), LogIndex(4), LogIndex(3)}).view(), std::string("\1\16\2\4\3", 5));
  EXPECT_EQ(encode(AppendAccepted{.term = Term(2), .match = LogIndex(3), .loss = 1}).view(),
            std::string("\1\6\2\3\4\1\1", 7));
}

TEST(raft_wire, refuses_prefixes_and_trailing_bytes) {
  for (const Message& message : one_of_each()) {
    const std::string whole(encode(message).view());
    for (std::size_t size = 0; size < whole.size(); ++size) {
      EXPECT_FALSE(decode(whole.substr(0, size))) << message.index() << " cut to " << size;
    }
    EXPECT_FALSE(decode(whole + '\0')) << message.index();
  }
}

TEST(raft_wire, fields_of_later_versions_are_skipped_unless_they_are_critical) {
  consensus::expect_later_fields_are_skipped(one_of_each(), &decode);
}

TEST(raft_wire, a_field_may_follow_a_rare_flag) {
  for (const bool uncounted : {false, true}) {
    codec::Writer writer;
    writer.bytes(encode(AppendAccepted{Term(3), LogIndex(4), uncounted}).view());
    codec::write_added_field(writer, 1, "");
    const std::optional<Message> read = decode(writer.view());
    ASSERT_TRUE(read.has_value());
    EXPECT_EQ(std::get<AppendAccepted>(*read).uncounted, uncounted);
  }
}

TEST(raft_wire, refuses_what_no_replica_sends) {
  EXPECT_FALSE(decode(std::string("\2\15\1", 3)));                                       // another version
  EXPECT_FALSE(decode(std::string("\1\0\1", 3)));                                        // no such type
  EXPECT_FALSE(decode(std::string("\1\20\1", 3)));                                       // no such type
  EXPECT_FALSE(decode(std::string("\1\15\0", 3)));                                       // no term
  EXPECT_FALSE(decode(std::string("\1\4\1\2\0", 5)));                                    // a flag of 2
  EXPECT_FALSE(decode(std::string("\1\15\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF\1", 12)));  // no plausible term
}

TEST(raft_wire, any_changed_byte_is_a_message_or_refused) {
  consensus::expect_changed_bytes_are_read_or_refused(one_of_each(), &decode);
}

}  // namespace
}  // namespace quorate::raft
