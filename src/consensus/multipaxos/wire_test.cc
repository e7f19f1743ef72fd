#include "consensus/multipaxos/wire.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "consensus/contract/message_fields.h"
#include "consensus/contract/wire_checks_for_test.h"
#include "consensus/multipaxos/acceptor_state.h"
#include "consensus/multipaxos/ballot.h"
#include "consensus/multipaxos/messages_for_test.h"

namespace quorate::multipaxos {
namespace {

TEST(multipaxos_wire, what_was_written_is_read_back) {
  const std::vector<Message> messages = one_of_each();
  ASSERT_EQ(messages.size(), std::variant_size_v<Message>);
  for (const Message& message : messages) {
    const Buffer bytes = encode(message);
    const std::optional<Message> read = decode(bytes.view());
    ASSERT_TRUE(read.has_value()) << message.index();
    EXPECT_EQ(read->index(), message.index());
    EXPECT_EQ(encode(*read).view(), bytes.view()) << message.index();
  }
}

TEST(multipaxos_wire, nothing_else_is_read) {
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
  EXPECT_FALSE(decode(encode(Decide{Term(), LogIndex(1)}).view()).has_value()) << "no ballot";
  EXPECT_TRUE(decode(encode(PreVoteResponse{.requested = Term(4)}).view()).has_value())
      << "a node that has promised nothing";
  EXPECT_FALSE(decode(encode(Decide{Term(1), LogIndex(consensus::kLargestNumber + 1)}).view()).has_value());
}

TEST(multipaxos_wire, fields_of_later_versions_are_skipped_unless_they_are_critical) {
  consensus::expect_later_fields_are_skipped(one_of_each(), &decode);
}

TEST(multipaxos_wire, any_changed_byte_is_a_message_or_refused) {
  consensus::expect_changed_bytes_are_read_or_refused(one_of_each(), &decode);
}

TEST(multipaxos_ballots, are_terms_in_order_and_never_equal_for_two_nodes) {
  const Ballot ballot{7, 3};
  EXPECT_EQ(Ballot::of(ballot.term()), ballot);
  EXPECT_LT(ballot.term(), (Ballot{7, 4}.term()));
  EXPECT_LT(ballot.term(), (Ballot{8, 1}.term()));
  EXPECT_LT((Ballot{Ballot::kMaxRound, ~0U}.term().value()), consensus::kLargestNumber);
  EXPECT_DEATH((void)(Ballot{Ballot::kMaxRound + 1, 1}.term()), "fits a term");
  EXPECT_EQ(next_ballot(ballot.term(), NodeId(2)), (Ballot{8, 2}.term()));
  EXPECT_EQ(number_of(NodeId(5)), 5U);
  EXPECT_EQ(number_of(NodeId(0x00000001'00000004)), 5U) << "so a membership with both is refused";
}

TEST(multipaxos_acceptor_state, what_was_written_is_read_back_and_nothing_else) {
  const AcceptorState state{
      .promised = Ballot{3, 2}.term(),
      .proposer = NodeId(2),
      .votes = {{LogIndex(4), LogIndex(9), Ballot{3, 2}.term()}, {LogIndex(11), LogIndex(11), Ballot{2, 1}.term()}}};
  const Buffer bytes = encode(state);
  EXPECT_EQ(decode_acceptor_state(bytes.view()), state);
  EXPECT_EQ(decode_acceptor_state({}), AcceptorState{});
  for (std::size_t size = 1; size < bytes.size(); ++size) {
    EXPECT_FALSE(decode_acceptor_state(bytes.view().substr(0, size)).has_value());
  }
  EXPECT_FALSE(decode_acceptor_state(std::string(bytes.view()) + "x").has_value());
  AcceptorState falling = state;
  std::swap(falling.votes[0], falling.votes[1]);
  EXPECT_FALSE(decode_acceptor_state(encode(falling).view()).has_value()) << "votes rise";
  EXPECT_EQ(decode_decided(encode_decided(LogIndex(300)).view()), LogIndex(300));
  EXPECT_FALSE(decode_decided({}).has_value());
  codec::Writer writer;
  writer.bytes(bytes.view());
  codec::write_added_field(writer, 1, "skipped");
  EXPECT_EQ(decode_acceptor_state(writer.view()), state);
  codec::write_critical_field(writer, 2, 9, "");
  codec::UnknownField unknown;
  EXPECT_FALSE(decode_acceptor_state(writer.view(), &unknown).has_value());
  EXPECT_EQ(unknown.number, 2U);
  codec::Writer decided;
  decided.bytes(encode_decided(LogIndex(300)).view());
  codec::write_critical_field(decided, 3, 9, "");
  EXPECT_FALSE(decode_decided(decided.view(), &unknown).has_value());
  EXPECT_EQ(unknown.number, 3U);
}

}  // namespace
}  // namespace quorate::multipaxos
