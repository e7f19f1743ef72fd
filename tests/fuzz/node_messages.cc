// Gives the input to the decoder of each message between nodes, and of each small stored record.
//
// A well-formed message is not handled: a peer is authenticated, and the protocols trust its messages.

#include <sstream>

#include "base/text.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/multipaxos/acceptor_state.h"
#include "consensus/multipaxos/wire.h"
#include "consensus/paxos/cell.h"
#include "consensus/paxos/wire.h"
#include "consensus/raft/wire.h"
#include "consensus/replicated_log/hard_state.h"
#include "consensus/zab/wire.h"
#include "etcd/service/lease_messages.h"
#include "etcd/store/command.h"
#include "etcd/store/index/saved_format.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/version_record.h"
#include "group/host/member_url_table.h"
#include "group/lineage/lineage_message.h"
#include "group/message.h"
#include "group/repair/payload_repair_message.h"
#include "group/snapshot/message.h"
#include "net/peer/handshake.h"
#include "net/peer/heartbeat.h"
#include "net/peer/known_incarnations.h"
#include "ranges/range_table/commands.h"
#include "ranges/service/messages.h"
#include "ranges/transactions/messages.h"
#include "service/calls/call_message.h"
#include "service/change_request.h"
#include "service/service_message.h"
#include "target.h"
#include "zookeeper/tree/command.h"

namespace quorate::fuzz::node_messages {

void decode_consensus(ByteView input) {
  QUORATE_ROUND_TRIP(input, raft::decode, raft::encode);
  QUORATE_ROUND_TRIP(input, zab::decode, zab::encode);
  QUORATE_ROUND_TRIP(input, paxos::decode, paxos::encode);
  QUORATE_ROUND_TRIP(input, paxos::decode_cell, paxos::encode);
  QUORATE_ROUND_TRIP(input, multipaxos::decode, multipaxos::encode);
  QUORATE_ROUND_TRIP(input, multipaxos::decode_acceptor_state, multipaxos::encode);
  QUORATE_ROUND_TRIP(input, consensus::decode_hard_state, consensus::encode);
  QUORATE_ROUND_TRIP(input, consensus::decode_membership, consensus::encode_membership);
  QUORATE_ROUND_TRIP(input, consensus::decode_configuration, consensus::encode_configuration);
}

void decode_platform(ByteView input) {
  QUORATE_ROUND_TRIP(input, peer::decode_hello, peer::encode_hello);
  QUORATE_ROUND_TRIP(input, peer::decode_refusal, peer::encode_refusal);
  QUORATE_ROUND_TRIP(input, peer::decode_heartbeat, peer::encode_heartbeat);
  QUORATE_ROUND_TRIP(input, group::decode_snapshot_message, group::encode_snapshot_message);
  QUORATE_ROUND_TRIP(input, group::decode_payload_repair_message, group::encode_payload_repair_message);
  QUORATE_ROUND_TRIP(input, group::decode_members_reply, group::encode_members_reply);
  QUORATE_ROUND_TRIP(input, service::decode_member_change, service::encode_member_change);
  (void)group::decode_lineage_message(input);
  group::GroupMessage message;
  (void)group::decode_message(Buffer::copy_of(input), message);
  codec::Reader reader(input);
  service::MessageHead head;
  service::Item item;
  for (bool is_valid = service::read_head(reader, head); is_valid && !reader.at_end();) {
    is_valid = service::read_item(reader, item);
  }
}

void decode_products(ByteView input) {
  (void)etcd::store::decode_command(input);
  (void)etcd::store::read_record(input);
  (void)etcd::store::decode_meta(input);
  (void)etcd::store::decode_index_head(input);
  (void)etcd::store::read_version_record(input);
  (void)etcd::read_lease_query(input);
  QUORATE_ROUND_TRIP(input, zookeeper::tree::decode_connect, zookeeper::tree::encode);
  QUORATE_ROUND_TRIP(input, zookeeper::tree::decode_write, zookeeper::tree::encode);
  QUORATE_ROUND_TRIP(input, zookeeper::tree::decode_write_batch, zookeeper::tree::encode);
  QUORATE_ROUND_TRIP(input, ranges::decode_key_space_message, ranges::encode_key_space_message);
  QUORATE_ROUND_TRIP(input, ranges::decode_transaction_message, ranges::encode_transaction_message);
  QUORATE_ROUND_TRIP(input, ranges::decode_range_table_command, ranges::encode_range_table_command);
  QUORATE_ROUND_TRIP(input, ranges::decode_transaction_state, ranges::encode_transaction_state);
  QUORATE_ROUND_TRIP(input, ranges::decode_request, ranges::encode_request);
  QUORATE_ROUND_TRIP(input, ranges::decode_reply, ranges::encode_reply);
}

template <class... Calls>
void decode_calls(ByteView input) {
  if (const std::optional<service::CallMessage> message = service::decode_call_message(Buffer::copy_of(input))) {
    ((void)service::decode_request_body<Calls>(message->body), ...);
    ((void)service::decode_response_body<Calls>(message->body), ...);
  }
}

void run(ByteView input) {
  decode_consensus(input);
  decode_platform(input);
  decode_products(input);
  decode_calls<ranges::RouteCall, ranges::CopiesCall, ranges::ProofCall, ranges::MembersCall, ranges::OracleCall,
               ranges::PromiseCall>(input);
}

Seeds seeds_of_ranges() {
  using namespace ranges;  // NOLINT(google-build-using-namespace)
  const Descriptor range{.id = RangeId(2), .start = "a", .end = "m", .version = 3, .voters = {NodeId(1), NodeId(2)}};
  const Step step{.range = RangeId(2), .voters = {NodeId(1)}, .reason = "why"};
  const Copy copy{.start = "a", .end = "m", .node = NodeId(1), .range = RangeId(2), .version = 3};
  return {
      text(encode_key_space_message(NodeHeartbeat{.ranges = {{.range = RangeId(2)}}, .steps = std::vector{step}})),
      text(encode_key_space_message(ExecuteStep{step})),
      text(service::encode_call_response({.call = CopiesCall::kId}, service::encode_response_body<CopiesCall>({copy}))),
      text(service::encode_call_request(
          {.call = OracleCall::kId, .body = service::encode_request_body<OracleCall>({.count = 3})})),
      text(encode_transaction_message(DeadlockDetected{.cycle = {mvcc::Wait{}}})),
      text(encode_range_table_command(ReportDescriptors{{range}})),
      text(encode_range_table_command(ReplaceRange{range, NodeId(1), {{"g", NodeId(2)}}})),
      text(encode_request({range.id, 3, Split{{Buffer::copy_of("g")}, RangeId(9)}})),
      text(encode_reply({.pairs = {{Buffer::copy_of("k"), Buffer::copy_of("v")}}, .ranges = {range}}))};
}

Seeds seeds() {
  Seeds all = seeds_of_ranges();
  for (Version version = 1; version <= kNewestVersion; ++version) {
    std::istringstream lines(read_file("tests/system/formats/version_" + std::to_string(version) + ".txt"));
    for (std::string name, digits; lines >> name >> digits;) {
      all.push_back(bytes_from_hex(digits));
    }
  }
  return all;
}

const Target kTarget("node_messages", seeds, run);

}  // namespace quorate::fuzz::node_messages
