#include "consensus/paxos/wire.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/contract/wire_checks_for_test.h"
#include "consensus/paxos/cell.h"
#include "consensus/paxos/describe.h"
#include "consensus/paxos/messages_for_test.h"

namespace quorate::paxos {
namespace {

TEST(paxos_wire, what_was_written_is_read_back) {
  const std::vector<Message> messages = one_of_each();
  ASSERT_EQ(messages.size(), std::variant_size_v<Message>);
  for (const Message& message : messages) {
    const Buffer bytes = encode(message);
    const std::optional<Message> read = decode(bytes.view());
    ASSERT_TRUE(read.has_value()) << message.index();
    EXPECT_EQ(read->index(), message.index());
    EXPECT_EQ(encode(*read).view(), bytes.view()) << message.index();
    EXPECT_NE(describe_message(bytes.view()), "(no message)");
  }
  const Buffer promise = encode(Promise{"cell", kBallot, kOther, "value"});
  const Promise read = std::get<Promise>(*decode(promise.view()));
  EXPECT_EQ(read.ballot, kBallot);
  EXPECT_EQ(read.accepted, kOther);
  EXPECT_EQ(read.value, "value");
}

TEST(paxos_wire, nothing_else_is_read) {
  for (const Message& message : one_of_each()) {
    const std::string bytes(encode(message).view());
    for (std::size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_FALSE(decode(std::string_view(bytes).substr(0, size)).has_value()) << message.index();
    }
    EXPECT_FALSE(decode(bytes + '\0').has_value());
    EXPECT_FALSE(decode('\2' + bytes.substr(1)).has_value()) << "another version";
  }
  EXPECT_FALSE(decode(std::string("\1\0\1", 3)).has_value()) << "type 0";
  EXPECT_FALSE(decode("\1\x7f\1").has_value()) << "no such type";
  EXPECT_FALSE(decode(encode(Prepare{"", kBallot}).view()).has_value()) << "no cell";
  EXPECT_FALSE(decode(encode(Prepare{"cell", Ballot()}).view()).has_value()) << "no ballot";
  EXPECT_FALSE(decode(encode(Prepare{"cell", {Ballot::kMaxRound, NodeId(1), Incarnation(1)}}).view()).has_value())
      << "no round could follow";
  EXPECT_TRUE(decode(encode(Promise{"cell", kBallot, Ballot(), ""}).view()).has_value()) << "nothing accepted";
  EXPECT_FALSE(decode(encode(Promise{"cell", kBallot, {0, NodeId(1), Incarnation()}, ""}).view()).has_value());
  EXPECT_TRUE(decode(encode(Refused{"", kOther, kBallot}).view()).has_value()) << "a survey is refused";
  EXPECT_FALSE(decode(encode(Prepare{std::string(kMaxCellBytes + 1, 'c'), kBallot}).view()).has_value());
  EXPECT_FALSE(decode(encode(Decided{"cell", std::string(kMaxValueBytes + 1, 'v')}).view()).has_value());
}

TEST(paxos_wire, fields_of_later_versions_are_skipped_unless_they_are_critical) {
  consensus::expect_later_fields_are_skipped(one_of_each(), &decode);
}

TEST(paxos_wire, any_changed_byte_is_a_message_or_refused) {
  consensus::expect_changed_bytes_are_read_or_refused(one_of_each(), &decode);
}

TEST(paxos_ballots, are_in_order_and_never_equal_for_two_nodes_or_incarnations) {
  EXPECT_LT(kOther, kBallot) << "rounds are compared before incarnations";
  EXPECT_LT((Ballot{7, NodeId(1), Incarnation(9)}), (Ballot{7, NodeId(2), Incarnation(1)}));
  EXPECT_LT((Ballot{7, NodeId(1), Incarnation(1)}), (Ballot{7, NodeId(1), Incarnation(2)}));
  EXPECT_TRUE(Ballot().is_none());
  EXPECT_LT(Ballot(), kOther);
  EXPECT_LT(kOther.term(), kBallot.term());
}

TEST(paxos_cell, what_was_written_is_read_back_and_nothing_else) {
  const AcceptorCell cell{kBallot, kOther, Buffer::copy_of("value"), false};
  const Buffer bytes = encode(cell);
  EXPECT_EQ(decode_cell(bytes), cell);
  const AcceptorCell decided{kBallot, Ballot(), Buffer::copy_of("value"), true};
  EXPECT_EQ(decode_cell(encode(decided)), decided);
  EXPECT_EQ(decode_cell(encode(AcceptorCell{})), AcceptorCell{});
  for (std::size_t size = 0; size + cell.value.size() < bytes.size(); ++size) {
    EXPECT_FALSE(decode_cell(bytes.slice(0, size)).has_value()) << size;
  }
  EXPECT_FALSE(decode_cell(encode(AcceptorCell{kBallot, Ballot(), Buffer::copy_of("value"), false})).has_value())
      << "a value without a ballot";
  // Added fields precede the value, which is the last part of the cell.
  codec::Writer fields;
  codec::write_added_field(fields, 1, "skipped");
  const auto with_fields = [&] {
    const std::size_t value_at = bytes.size() - cell.value.size();
    codec::Writer writer;
    writer.bytes(bytes.view().substr(0, value_at));
    writer.sized_bytes(fields.view());
    writer.bytes(bytes.view().substr(value_at));
    std::string whole = writer.take();
    whole[1] = 2;
    return Buffer::adopt(std::move(whole));
  };
  EXPECT_EQ(decode_cell(with_fields()), cell);
  codec::write_critical_field(fields, 2, 9, "");
  codec::UnknownField unknown;
  EXPECT_FALSE(decode_cell(with_fields(), &unknown).has_value());
  EXPECT_EQ(unknown.number, 2U);
  EXPECT_EQ(decode_floor(encode_floor(kBallot).view()), kBallot);
  EXPECT_EQ(decode_floor({}), Ballot());
  EXPECT_FALSE(decode_floor(std::string(encode_floor(kBallot).view()) + "x").has_value());
}

TEST(paxos_words, state_can_be_written_by_a_scenario) {
  EXPECT_EQ(describe_state({}), "promised nothing in all cells");
  EXPECT_EQ(describe_state(parse_state("promised 3.n2 in all cells")->view()), "promised 3.n2 in all cells");
  EXPECT_EQ(parse_state("promised nothing in all cells"), Buffer());
  EXPECT_FALSE(parse_state("promised 3 in all cells").has_value());
  EXPECT_FALSE(parse_state("").has_value());
  EXPECT_EQ(describe_cell("k", "?"), "k: (no cell)");
}

}  // namespace
}  // namespace quorate::paxos
