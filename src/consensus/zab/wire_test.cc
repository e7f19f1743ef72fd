#include "consensus/zab/wire.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "codec/writer.h"
#include "consensus/contract/wire_checks_for_test.h"
#include "consensus/zab/messages_for_test.h"

namespace quorate::zab {
namespace {

TEST(zab_wire, reads_back_every_message_and_nothing_shorter_or_longer) {
  const std::vector<Message> messages = one_of_each();
  ASSERT_EQ(messages.size(), std::variant_size_v<Message>);
  for (std::size_t i = 0; i < messages.size(); ++i) {
    ASSERT_EQ(messages[i].index(), i) << "one of each, in order";
    const std::string whole(encode(messages[i]).view());
    const std::optional<Message> decoded = decode(whole);
    ASSERT_TRUE(decoded.has_value()) << i;
    EXPECT_EQ(encode(*decoded).view(), whole) << i;
    EXPECT_FALSE(decode(whole + '\0')) << i;
    const bool ends_with_rare_flag =
        std::holds_alternative<AppendAccepted>(messages[i]) || std::holds_alternative<HeartbeatResponse>(messages[i]);
    for (std::size_t size = 0; size + (ends_with_rare_flag ? 1 : 0) < whole.size(); ++size) {
      EXPECT_FALSE(decode(whole.substr(0, size))) << i << " cut to " << size;
    }
  }
}

TEST(zab_wire, only_phase_0_knows_no_epoch) {
  EXPECT_EQ(encode(Notification{}).view(), std::string("\1\1\0\0\0", 5));
  EXPECT_TRUE(decode(std::string("\1\1\0\0\0", 5)));
  EXPECT_EQ(encode(NewEpoch{Term(300)}).view(), std::string("\1\3\xAC\2\0", 5));
  EXPECT_FALSE(decode(std::string("\1\3\0\0", 4)));
}

TEST(zab_wire, the_transaction_before_a_broadcast_is_of_the_same_epoch) {
  EXPECT_EQ(previous_of(Broadcast{Term(3), LogIndex(7), LogIndex(6)}), (EntryId{LogIndex(7), Term(3)}));
}

TEST(zab_wire, fields_of_later_versions_are_skipped_unless_they_are_critical) {
  consensus::expect_later_fields_are_skipped(one_of_each(), &decode);
}

TEST(zab_wire, any_changed_byte_is_a_message_or_refused) {
  consensus::expect_changed_bytes_are_read_or_refused(one_of_each(), &decode);
}

}  // namespace
}  // namespace quorate::zab
