// The protobuf messages whose codecs are derived from field lists, with the bytes that 0.7 wrote for them.
// A list serves both directions, so a round trip alone would not notice a changed number.

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/text.h"
#include "cluster/member_table/group_placement.h"
#include "group/conditions/node_condition.h"
#include "net/peer/gossip.h"
#include "node/can_stop/can_stop_check.h"
#include "node/health/report.h"
#include "ranges/admin/messages.h"
#include "ranges/range_table/commands.h"
#include "ranges/service/messages.h"
#include "ranges/store/record_format.h"
#include "ranges/store/request.h"
#include "ranges/transactions/messages.h"
#include "service/calls/call_message.h"
#include "service/operator_call.h"

namespace quorate::ranges {
namespace {

std::string hex_of(const Buffer& bytes) { return bytes_to_hex(bytes.view()); }
std::string hex_of(const std::string& bytes) { return bytes_to_hex(bytes); }

/// Returns a function that checks that a message encodes as `hex`, and that `hex` decodes to a message that does too.
template <class Message, class Encode, class Decode>
auto pinned(Encode encode, Decode decode) {
  return [=](const Message& message, std::string_view hex) {
    EXPECT_EQ(hex_of(encode(message)), hex);
    const std::optional<Message> decoded = decode(Buffer::adopt(bytes_from_hex(hex)));
    EXPECT_EQ(decoded ? hex_of(encode(*decoded)) : "refused", hex);
  };
}

template <class Decode>
auto from_view(Decode decode) {
  return [=](const Buffer& bytes) { return decode(bytes.view()); };
}

Descriptor full_descriptor() {
  return {RangeId(7), "a", "m", 3, {NodeId(1), NodeId(2)}, {NodeId(4)}, true, LogIndex(9), true};
}

Step full_step() {
  return {.kind = Step::Kind::merge,
          .range = RangeId(7),
          .voters = {NodeId(1), NodeId(2)},
          .leader = NodeId(2),
          .source = RangeId(8),
          .reason = "why"};
}

TEST(PinnedMessages, CommandsOfTheRangeTable) {
  const auto check = pinned<RangeTableCommand>(encode_range_table_command, from_view(decode_range_table_command));
  check(RegisterNode{{NodeId(1), "n", "h:1", "z", "h", true, true, true}, true},
        "0a1a0a16080112016e1a03683a3122017a2a01683001380140011001");
  check(RegisterNode{{.id = NodeId(1)}}, "0a080a06080112001a00");
  check(SetDraining{NodeId(2), false}, "120408021000");
  check(BootstrapFirstRange{{NodeId(1), NodeId(2)}, 5}, "1a06080108021005");
  check(ReportDescriptors{{full_descriptor(), {.id = RangeId(8)}}},
        "22200a1608071201611a016d20032809300138014001400248040a06080820002800");
  check(AllocateIds{3}, "2a020803");
  check(ReplaceRange{{.id = RangeId(8)}, NodeId(2), {{"c", NodeId(3)}}}, "32110a0608082000280010021a050a01631003");
  check(FillGap{{.id = RangeId(8)}, NodeId(2), {}}, "3a0a0a060808200028001002");
  check(TransactionCommand(ReserveWindow{NodeId(1), Incarnation(2), 3, 4}), "420c0a0a08011003200428013002");
  check(TransactionCommand(SetServiceSafePoint{{"s", 1, 2}, 3}), "420d0a0b08021003180120023a0173");
  check(TransactionCommand(RequestSafePoint{1, 2}), "42080a06080310021801");
  check(TransactionCommand(RaiseTxnSafePoint{1, 0}), "42080a06080410001801");
  check(TransactionCommand(RaiseSafePoint{1}), "42060a0408051801");
  check(RecordEnd{RangeId(7), "h"}, "4a050a01681007");
  check(NoteRollback{}, "52020800");
}

TEST(PinnedMessages, BetweenKeySpaces) {
  const auto check = pinned<Message>(encode_key_space_message, decode_key_space_message);
  const RangeHeartbeat range{RangeId(7), Term(2),     3,           4,           true, true,
                             true,       {NodeId(5)}, {NodeId(6)}, LogIndex(8), 9,    "k"};
  check(
      NodeHeartbeat{
          Incarnation(1), 2, true, true, true, {range}, {{full_step()}}, Term(3), true, Incarnation(4), {RangeId(5)}},
      "80080110021801200128014001480350015804600532190807100218032004280130013801400548065008580962016b3a11080310071802"
      "20082a0377687930013002");
  check(NodeHeartbeat{.steps = std::vector<Step>()}, "80080010002801");
  check(NodeHeartbeat{.ranges = {RangeHeartbeat()}}, "800800100032020800");
  check(ResyncRequest{}, "81");
  check(ExecuteStep{full_step()}, "821a1108031007180220082a0377687930013002");
  check(AdoptStep{}, "831a0408011000");
  check(ExtensionMessage{Buffer::copy_of("e")}, "881a0165");
}

TEST(PinnedMessages, RequestsAndRepliesOfARange) {
  const Buffer key = Buffer::copy_of("k");
  const auto request = pinned<Request>(encode_request, decode_request);
  request({.range = RangeId(7), .version = 2, .operation = Put{{{key, Buffer(), 3}}}}, "080710026a070a050a016b1803");
  request({.operation = Get{}}, "4200");
  request({.operation = CompareAndSwap{{key, key, 0}, Buffer()}}, "82010a0a060a016b12016b1200");
  request({.operation = mvcc::Operation(mvcc::Get{.keys = {key, Buffer()}})}, "ba01090a070a016b0a001200");

  const auto reply = pinned<Reply>(encode_reply, decode_reply);
  Reply full;
  full.ranges = {full_descriptor()};
  full.txn_reply = std::make_shared<mvcc::Reply>(mvcc::Reply{.errors = {mvcc::AlreadyExists{key}}});
  reply(full, "1a1608071201611a016d20032809300138014001400248042a0052090a051a030a016b4200");
  reply({}, "2a00");

  RangeState state;
  state.descriptor = full_descriptor();
  EXPECT_EQ(hex_of(records::encode_descriptor_record(state)), "0a1608071201611a016d2003280930013801400140024804");
}

TEST(PinnedMessages, OfTransactions) {
  const auto check = pinned<TransactionMessage>(encode_transaction_message, decode_transaction_message);
  const CallId call{Incarnation(1), 2};
  const mvcc::Wait wait{3, 4, Buffer::copy_of("k")};
  check(BeginWait{call, wait, 5}, "08031001180220053207080310041a016b");
  check(EndWait{call}, "080410011802");
  check(DeadlockDetected{call, {wait, {}}}, "0805100118023207080310041a016b3206080010001a00");
  for (const std::string_view of_another_kind : {"", "080210011802", "080810011802"}) {
    EXPECT_FALSE(decode_transaction_message(Buffer::adopt(bytes_from_hex(of_another_kind))));
  }
}

template <class Call>
void check_call(const typename Call::Request& request, std::string_view request_hex,
                const typename Call::Response& response, std::string_view response_hex) {
  pinned<typename Call::Request>(service::encode_request_body<Call>, service::decode_request_body<Call>)(request,
                                                                                                         request_hex);
  pinned<typename Call::Response>(service::encode_response_body<Call>, service::decode_response_body<Call>)(
      response, response_hex);
}

TEST(PinnedMessages, TheBodiesOfCalls) {
  const node::StopCheckCall::Defects defects{{{NodeId(1), NodeId(2)}}, {{NodeId(1), GroupId(3)}}};
  check_call<node::StopCheckCall>({NodeId(3), {NodeId(1)}, defects}, "200330014a0408011002520408011003",
                                  {"b", {GroupId(4)}, {GroupId(5)}, defects}, "2a0162380440054a0408011002520408011003");
  check_call<RouteCall>(Buffer::copy_of("r"), "1a0172", {}, "1a00");
  check_call<CopiesCall>({"a", ""}, "1a01612a00", {}, "1a00");
  check_call<ProofCall>(RangeId(3), "1003", "h", "220168");
  check_call<MembersCall>({4, RangeId(3)}, "10041803", {Term(5), {NodeId(6)}}, "28053006");
  check_call<OracleCall>({3, 4}, "20032804", 0, "2800");
  check_call<PromiseCall>({}, "4200", {.ranges = {{}}}, "3a004200");
}

TEST(PinnedMessages, OfOperators) {
  const auto check = pinned<AdminCommand>([](const AdminCommand& command) { return encode_call(command); },
                                          from_view(decode_admin_command));
  check(SplitCommand{{"a", "b"}, false}, "0a080a01610a01621000");
  check(DrainCommand{NodeId(1), true}, "1a0408011001");
  check(AcknowledgeRollbackCommand{}, "2a00");

  EXPECT_EQ(hex_of(service::encode_operator_request("n", "")), "0a016e1200");
  EXPECT_EQ(hex_of(service::encode_operator_response("")), "0a00");
  EXPECT_EQ(hex_of(service::encode_operator_response(fail(ErrorCode::busy, ""))), "10081a00");
}

TEST(PinnedMessages, OfThePlatform) {
  using std::chrono::microseconds;
  const auto gossip = pinned<peer::Gossip>(peer::encode_gossip, from_view(peer::decode_gossip));
  gossip({true, {{NodeId(1), Incarnation(2), microseconds(3), microseconds(4), true, "::1"}}, "c", "::2"},
         "080112016322033a3a321a0f0801100218032004280132033a3a31");
  gossip({}, "0800");

  const auto placement = pinned<cluster::GroupPlacement>(
      [](const cluster::GroupPlacement& one) { return one.encode(); }, from_view(cluster::GroupPlacement::decode));
  placement({.wanted = {.voters = {NodeId(1)}, .learners = {NodeId(2)}},
             .epoch = 3,
             .is_settled = true,
             .sources = {NodeId(4)},
             .leaving = {NodeId(5)},
             .before = {.voters = {NodeId(6)}, .learners = {NodeId(7)}},
             .origin = GroupId(8),
             .origin_end = LogIndex(9),
             .end = "e"},
            "10011802200328013004380540064807500860096a0165");

  health::NodeReport report;
  report.self = NodeId(1);
  report.peers.emplace_back().clock_offset = microseconds(-1);
  report.services.emplace_back().membership.voters = {NodeId(1)};
  pinned<health::NodeReport>(health::encode_report, from_view(health::decode_report))(
      report,
      "08011200180020002a0030003800400048005225080012001a002001280132003898f8ffffffffffffff0148005000580060006800700078"
      "005a5f0a0012001a0020013800423373656520646f63732f6f7065726174696e672f64697361737465722d7265636f766572792e6d642371"
      "756f72756d2d6c6f73734800500158006000680070007801980100a00100b20100ba0100f00100f80100600068007800880100a00100a801"
      "00b20100b80100c00100f20100");
}

TEST(PinnedMessages, OfANodesCondition) {
  using group::Pressure;
  using Clients = group::ReplicaProgress::Clients;
  const auto check = pinned<group::NodeCondition>(group::encode_condition, from_view(group::decode_condition));
  check({}, "4801");
  check({.disk = {.pressure = Pressure::depleted}, .leader_priority = 0}, "08054800");
  check({.disk = {Pressure::almost_full, 2, 3, 4},
         .write_latency = Duration(5),
         .write_stall = Duration(6),
         .has_slow_disk = true,
         .is_slow = true,
         .leader_priority = 9,
         .move_pause = {10, true},
         .chosen_leaders = {{GroupId(1), NodeId(2)}, {}},
         .engine_stall = Duration(13),
         .move_penalties = {14, 15, 16, 17, 18},
         .drops_data = true,
         .progress = {{GroupId(1), LogIndex(3), Clients::sent_away}, {}},
         .inode_pressure = Pressure::full,
         .memory_pressure = Pressure::exhausted,
         .data_memory_bytes = 35},
        "080310021803200428053006380140014809500a5801620408011002620408001000680d700e780f800110880111900112800201880202"
        "900203980223f00101fa0106080110031802fa010408001000");
}

TEST(PinnedMessages, TheNumbersAndListsOfAPeersConditionAreBounded) {
  // The pressure 256, a write latency of 2^63 ns, and a malformed chosen leader.
  std::string bytes = bytes_from_hex("0880022880808080808080808001620108");
  for (std::size_t i = 0; i <= group::kMaxReportedReplicas; ++i) {
    bytes += bytes_from_hex("fa01021809");  // a replica whose clients are in an unknown state
  }
  const std::optional<group::NodeCondition> condition = group::decode_condition(bytes);
  ASSERT_TRUE(condition);
  EXPECT_EQ(condition->disk.pressure, group::Pressure::depleted);
  EXPECT_EQ(condition->write_latency, Duration(std::int64_t{1} << 56));
  EXPECT_TRUE(condition->chosen_leaders.empty());
  ASSERT_EQ(condition->progress.size(), group::kMaxReportedReplicas);
  EXPECT_EQ(condition->progress.back().clients, group::ReplicaProgress::Clients::sent_away);
}

}  // namespace
}  // namespace quorate::ranges
