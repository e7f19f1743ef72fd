// The bytes of each message between nodes and of each stored record, as every released version wrote them.
//
// version_N.txt has what version N added: a name and the bytes in hexadecimal, one line each. The test reads the bytes
// with the current decoders and re-encodes them, and the result must be the same. A file never changes after its
// release.
// If you add a message, a record or a field, add it to all_formats(): QUORATE_REWRITE=1 appends the missing lines to
// the file of the version that comes next. The files `identity` and `met_lives` are in the data directories beside
// these files.

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "base/text.h"
#include "base/version.h"
#include "cluster/member_table/member_state_machine.h"
#include "codec/added_fields.h"
#include "consensus/contract/membership_codec.h"
#include "consensus/multipaxos/acceptor_state.h"
#include "consensus/multipaxos/messages_for_test.h"
#include "consensus/paxos/cell.h"
#include "consensus/paxos/messages_for_test.h"
#include "consensus/raft/messages_for_test.h"
#include "consensus/replicated_log/hard_state.h"
#include "consensus/zab/messages_for_test.h"
#include "env/memory/record_store.h"
#include "etcd/auth/auth_state.h"
#include "etcd/store/command.h"
#include "etcd/store/loaded_state.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/version_record.h"
#include "group/host/member_url_table.h"
#include "group/lineage/lineage_message.h"
#include "group/message.h"
#include "group/repair/payload_repair_message.h"
#include "group/snapshot/message.h"
#include "net/peer/framing/frame.h"
#include "net/peer/handshake.h"
#include "net/peer/heartbeat.h"
#include "ranges/mvcc/records.h"
#include "ranges/store/request.h"
#include "ranges/transactions/messages.h"
#include "service/calls/call_message.h"
#include "service/change_request.h"
#include "service/service_message.h"
#include "simulator/fakes/loop.h"
#include "wal/log_format.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/record.h"

namespace quorate {
namespace {

/// The current version. No released version is higher.

struct Format {
  std::string name;
  std::string written;                              ///< output of the current encoder
  std::function<std::string(const Buffer&)> again;  ///< decodes and encodes; empty: the bytes are refused
};

std::string joined(const std::vector<Buffer>& parts) {
  std::string bytes;
  for (const Buffer& part : parts) {
    bytes += part.view();
  }
  return bytes;
}

std::string text(const Buffer& bytes) { return std::string(bytes.view()); }

/// A format whose decoder returns an optional or a Result, and whose encoder takes its value.
template <class Decode, class Encode>
auto again(Decode decode, Encode encode) {
  return [=](const Buffer& bytes) {
    const auto value = decode(bytes);
    return value ? std::string(encode(*value)) : std::string();
  };
}

// ---- consensus ------------------------------------------------------------------------------------------

template <class Message>
void add_messages(std::vector<Format>& formats, const std::string& protocol, const std::vector<Message>& messages,
                  std::optional<Message> (*decode)(ByteView, Version, codec::UnknownField*),
                  const std::vector<std::string>& names) {
  ASSERT_EQ(messages.size(), names.size()) << protocol;
  for (std::size_t i = 0; i < messages.size(); ++i) {
    formats.push_back({protocol + "." + names[i], text(encode(messages[i])),
                       again([=](const Buffer& bytes) { return decode(bytes.view(), kNewestVersion, nullptr); },
                             [](const Message& message) { return text(encode(message)); })});
  }
}

void add_raft(std::vector<Format>& formats) {
  using namespace raft;  // NOLINT(google-build-using-namespace)
  std::vector<Message> messages = one_of_each();
  messages.emplace_back(AppendAccepted{Term(3), LogIndex(4), true});
  messages.emplace_back(HeartbeatResponse{Term(3), 9, LogIndex(4), false, true});
  add_messages(formats, "raft", messages, &raft::decode,
               {"pre_vote_request", "pre_vote_response", "vote_request", "vote_response", "append", "append_accepted",
                "append_rejected", "heartbeat", "heartbeat_response", "commit_notice", "read_request", "read_response",
                "timeout_now", "rest", "wake", "append_accepted_uncounted", "heartbeat_response_uncounted"});
  formats.push_back({"raft.hard_state", text(encode(consensus::HardState{Term(300), NodeId(7)})),
                     again([](const Buffer& bytes) { return consensus::decode_hard_state(bytes.view()); },
                           [](const consensus::HardState& state) { return text(encode(state)); })});
}

void add_multipaxos(std::vector<Format>& formats) {
  using namespace multipaxos;  // NOLINT(google-build-using-namespace)
  add_messages(formats, "multipaxos", one_of_each(), &multipaxos::decode,
               {"inquiry", "inquiry_answer", "prepare", "promise", "promised_run", "refused", "accept", "accepted",
                "decide", "learn_request", "learned", "confirmed", "heartbeat", "heartbeat_answer", "noted",
                "read_request", "read_answer", "campaign_now", "probe_response"});
  const AcceptorState state{.promised = Ballot{3, 2}.term(),
                            .proposer = NodeId(2),
                            .votes = {{LogIndex(4), LogIndex(9), Ballot{3, 2}.term()}}};
  formats.push_back({"multipaxos.acceptor_state", text(encode(state)),
                     again([](const Buffer& bytes) { return decode_acceptor_state(bytes.view()); },
                           [](const AcceptorState& one) { return text(encode(one)); })});
  formats.push_back({"multipaxos.decided", text(encode_decided(LogIndex(300))),
                     again([](const Buffer& bytes) { return decode_decided(bytes.view()); },
                           [](LogIndex decided) { return text(encode_decided(decided)); })});
}

void add_zab(std::vector<Format>& formats) {
  using namespace zab;  // NOLINT(google-build-using-namespace)
  std::vector<Message> messages = one_of_each();
  messages.emplace_back(AppendAccepted{Term(3), LogIndex(4)});
  messages.emplace_back(HeartbeatResponse{Term(3), 9, LogIndex(4)});
  add_messages(
      formats, "zab", messages, &zab::decode,
      {"notification", "notification_response", "new_epoch", "ack_epoch", "sync", "broadcast",
       "append_accepted_uncounted", "append_rejected", "heartbeat", "heartbeat_response_uncounted", "commit_notice",
       "read_request", "read_response", "timeout_now", "rest", "wake", "append_accepted", "heartbeat_response"});
}

void add_paxos(std::vector<Format>& formats) {
  using namespace paxos;  // NOLINT(google-build-using-namespace)
  add_messages(
      formats, "paxos", one_of_each(), &paxos::decode,
      {"prepare", "promise", "accept", "accepted", "refused", "decided", "survey", "survey_answer", "probe_response"});
  const auto cell_again = again([](const Buffer& bytes) { return decode_cell(bytes); },
                                [](const AcceptorCell& cell) { return text(encode(cell)); });
  const Buffer value = Buffer::copy_of("value");
  formats.push_back({"paxos.cell", text(encode(AcceptorCell{kBallot, kOther, value, false})), cell_again});
  formats.push_back({"paxos.decided_cell", text(encode(AcceptorCell{kBallot, Ballot(), value, true})), cell_again});
  formats.push_back({"paxos.floor", text(encode_floor(kBallot)),
                     again([](const Buffer& bytes) { return decode_floor(bytes.view()); },
                           [](const Ballot& floor) { return text(encode_floor(floor)); })});
}

consensus::Configuration some_configuration() {
  return {{.voters = {NodeId(1), NodeId(300)}, .outgoing_voters = {NodeId(2)}, .learners = {NodeId(9)}},
          {{NodeId(1), "http://a:1"}, {NodeId(9), "http://b:1,http://b:2", true}}};
}

void add_memberships(std::vector<Format>& formats) {
  using namespace consensus;  // NOLINT(google-build-using-namespace)
  Membership weighted = some_configuration().membership;
  weighted.weights = {{0, NodeId(1), 3}, {7, NodeId(2), 1}, {7, NodeId(300), 200}};
  formats.push_back({"membership", text(encode_membership(some_configuration().membership)),
                     again([](const Buffer& bytes) { return decode_membership(bytes.view()); },
                           [](const Membership& one) { return text(encode_membership(one)); })});
  formats.push_back({"membership_with_weights", text(encode_membership(weighted)),
                     again([](const Buffer& bytes) { return decode_membership(bytes.view()); },
                           [](const Membership& one) { return text(encode_membership(one)); })});
  formats.push_back({"configuration", text(encode_configuration(some_configuration())),
                     again([](const Buffer& bytes) { return decode_configuration(bytes.view()); },
                           [](const Configuration& one) { return text(encode_configuration(one)); })});
}

// ---- groups ---------------------------------------------------------------------------------------------

std::string group_message(ByteView core_bytes, std::span<const wal::LogEntry> entries) {
  std::string scratch;
  std::vector<Buffer> parts;
  group::encode_message(core_bytes, entries, scratch, parts);
  return joined(parts);
}

std::string group_message_again(const Buffer& bytes) {
  group::GroupMessage message;
  if (!group::decode_message(bytes, message)) {
    return {};
  }
  std::vector<wal::LogEntry> entries;
  for (const consensus::Entry& entry : message.entries) {
    entries.push_back({entry.id, static_cast<std::uint8_t>(entry.kind), entry.payload});
  }
  return group_message(message.core_bytes, entries);
}

void add_groups(std::vector<Format>& formats) {
  using namespace group;  // NOLINT(google-build-using-namespace)
  const std::array entries = {wal::LogEntry{{LogIndex(7), Term(3)}, 0, {}},
                              wal::LogEntry{{LogIndex(8), Term(3)}, 1, Buffer::copy_of("first")},
                              wal::LogEntry{{LogIndex(9), Term(5)}, 2, Buffer::copy_of("second")}};
  formats.push_back({"group.message", group_message("core", entries), group_message_again});
  formats.push_back({"group.message_without_entries", group_message("core", {}), group_message_again});

  const auto snapshot_again = again([](const Buffer& bytes) { return decode_snapshot_message(bytes); },
                                    [](const SnapshotMessage& one) { return joined(encode_snapshot_message(one)); });
  const auto add_snapshot = [&](const std::string& name, const SnapshotMessage& message) {
    formats.push_back({"snapshot." + name, joined(encode_snapshot_message(message)), snapshot_again});
  };
  SnapshotChunk chunk{
      .session = 3, .number = 5, .sizes = {{3, 4}, {1, 0}}, .bytes = Buffer::copy_of("keyvalu!"), .whole = {}};
  add_snapshot("offer", SnapshotOffer{1, {LogIndex(300), Term(3)}, some_configuration().membership});
  add_snapshot("offer_for_payloads", SnapshotOffer{1, {LogIndex(300), Term(3)}, some_configuration().membership, true});
  add_snapshot("want", SnapshotChunkRequest{.session = 2, .next = 3, .end = 19, .again = true});
  add_snapshot("chunk", chunk);
  chunk.whole = SnapshotChunk::Trailer{.sum = 0xDEADBEEF, .records = 1000};
  add_snapshot("last_chunk", chunk);
  add_snapshot("want_compressed", SnapshotChunkRequest{.session = 2, .next = 3, .end = 19, .accepts_compressed = true});
  add_snapshot("compressed_chunk", CompressedChunk{3, 5, 300, Buffer::copy_of("frame")});
  add_snapshot("probe", SnapshotProbe{.session = 2, .round = 4, .sent = 19});
  add_snapshot("want_again", SnapshotChunkRequest{.session = 2, .next = 3, .end = 19, .again = true, .round = 4});
  add_snapshot("end", SnapshotEnd{.session = 4, .outcome = SnapshotEnd::Outcome::succeeded});

  const auto repair_again =
      again([](const Buffer& bytes) { return decode_payload_repair_message(bytes); },
            [](const PayloadRepairMessage& one) { return joined(encode_payload_repair_message(one)); });
  const auto add_repair = [&](const std::string& name, const PayloadRepairMessage& message) {
    formats.push_back({"payload_repair." + name, joined(encode_payload_repair_message(message)), repair_again});
  };
  add_repair("question", PayloadRequest{{{LogIndex(7), Term(2)}, {LogIndex(300), Term(3)}}});
  add_repair("question_with_snapshot", PayloadRequest{{{LogIndex(7), Term(2)}}, true});
  add_repair("answer", PayloadResponse{{LogIndex(7), Term(2)}, Buffer::copy_of("payload")});
  add_repair("needless", PayloadNotNeeded{});
  add_repair("probe", PayloadProbe{3});
  add_repair("sent", PayloadsSent{3});

  const MembersReply response{ClusterId(7), some_configuration(), {.phase_1 = 4, .phase_2 = 2}};
  formats.push_back({"peer.members", text(encode_members_reply(response)),
                     again([](const Buffer& bytes) { return decode_members_reply(bytes.view()); },
                           [](const MembersReply& one) { return text(encode_members_reply(one)); })});
}

// ---- peers ----------------------------------------------------------------------------------------------

std::string framed(const peer::Frame& frame) {
  peer::FrameBatch batch;
  batch.add(frame, {&frame.body, 1});
  std::string bytes;
  for (const Buffer& chunk : batch.chunks()) {
    bytes += chunk.view();
  }
  return bytes;
}

void add_peers(std::vector<Format>& formats) {
  using namespace peer;  // NOLINT(google-build-using-namespace)
  formats.push_back({"peer.frame",
                     framed({.type = FrameType::message,
                             .channel = 2,
                             .group = GroupId(3),
                             .sender = Incarnation(4),
                             .body = Buffer::copy_of("body")}),
                     [](const Buffer& bytes) {
                       FrameReader reader(1U << 10);
                       reader.add(bytes);
                       Frame frame;
                       return reader.next(frame) == FrameReader::Found::frame ? framed(frame) : std::string();
                     }});
  Hello hello{.cluster = ClusterId(7), .from = NodeId(1), .to = NodeId(2), .attempt = 5};
  hello.instance = {Incarnation(3), 0xB1, 0x57};
  hello.consensus = "multipaxos";
  hello.quorum_sizes = {.phase_1 = 4, .phase_2 = 2};
  hello.runs_as = 1;
  formats.push_back({"peer.hello", encode_hello(hello),
                     again([](const Buffer& bytes) { return decode_hello(bytes.view()); },
                           [](const Hello& one) { return encode_hello(one); })});
  hello.history = {{LogIndex(1), 0xC5}, 2, 0xB1, {{Incarnation(3), 0x57, {4096, 1}}}};
  formats.push_back({"peer.hello_with_history", encode_hello(hello), formats.back().again});
  formats.push_back({"peer.question", encode_members_request({}), [](const Buffer& bytes) {
                       return is_members_request(bytes.view()) ? encode_members_request({}) : std::string();
                     }});
  formats.push_back({"peer.refusal", encode_refusal({RefusalCode::wrong_node, "wrong node"}),
                     again([](const Buffer& bytes) { return decode_refusal(bytes.view()); },
                           [](const Refusal& one) { return encode_refusal(one); })});
  formats.push_back({"peer.refusal_with_divergence",
                     encode_refusal({RefusalCode::quarantined, "q", {GroupId(1), LogIndex(7), "key"}}),
                     formats.back().again});
  formats.push_back(
      {"peer.heartbeat",
       text(encode_heartbeat({.sent_at = 5'000, .echo = 4'000, .held = 300, .wall_ms = 1'700'000'000'000})),
       again([](const Buffer& bytes) { return decode_heartbeat(bytes.view()); },
             [](const Heartbeat& one) { return text(encode_heartbeat(one)); })});
  formats.push_back({"peer.heartbeat_with_disk", text(encode_heartbeat({.wall_ms = 1, .disk = DiskProgress{4096, 1}})),
                     formats.back().again});
  const group::Lineage lineage{{{LogIndex(1), LogIndex(1), Term(1)}, {LogIndex(2), LogIndex(9), Term(3), 0xC5}}};
  const group::LogSummary summary{5, lineage, 0xC6, LogIndex(8), lineage.last(), Term(4), {NodeId(1)}, true};
  formats.push_back({"group.lineage", group::encode_lineage_message({2, summary}),
                     again([](const Buffer& bytes) { return group::decode_lineage_message(bytes.view()); },
                           group::encode_lineage_message)});
}

// ---- services -------------------------------------------------------------------------------------------

std::string service_message_again(const Buffer& bytes) {
  codec::Reader reader(bytes.view());
  codec::Writer writer;
  service::MessageHead head;
  if (!service::read_head(reader, head)) {
    return {};
  }
  service::write_head(writer, head);
  while (!reader.at_end()) {
    service::Item item;
    if (!service::read_item(reader, item) || item.is_unknown) {
      return {};
    }
    service::write_item(writer, item);
  }
  return writer.take();
}

void add_services(std::vector<Format>& formats) {
  using namespace service;  // NOLINT(google-build-using-namespace)
  codec::Writer message;
  write_head(message, {.from = Incarnation(7), .to = Incarnation(9), .sequence = 11});
  write_item(message, {.kind = ItemKind::propose, .detail = 3, .number = 300, .attempt = 5, .bytes = "request"});
  write_item(message, {.kind = ItemKind::refuse, .detail = 2, .number = 6, .attempt = 7});
  write_item(message, {.kind = ItemKind::query, .detail = 1, .number = 6, .attempt = 7, .bytes = "question"});
  write_item(message, {.kind = ItemKind::response, .number = 6, .attempt = 7, .bytes = "answer"});
  write_item(message,
             {.kind = ItemKind::propose_in_term, .detail = 1, .number = 5, .term = Term(300), .bytes = "request"});
  write_item(message, {.kind = ItemKind::hello});
  formats.push_back({"service.message", message.take(), service_message_again});

  const auto change_again = again([](const Buffer& bytes) { return decode_member_change(bytes.view()); },
                                  [](const MemberChange& one) { return text(encode_member_change(one)); });
  const MemberChange added{
      .kind = MemberChange::Kind::add, .node = NodeId(9), .max_learners = 1, .urls = "http://a:1", .voters = {}};
  const MemberChange set{.kind = MemberChange::Kind::set, .node = {}, .urls = {}, .voters = {NodeId(1), NodeId(300)}};
  formats.push_back({"service.member_added", text(encode_member_change(added)), change_again});
  formats.push_back({"service.members_set", text(encode_member_change(set)), change_again});
  const MemberChange followed{
      .kind = MemberChange::Kind::follow, .voters = {NodeId(1), NodeId(300)}, .learners = {NodeId(9)}};
  formats.push_back({"service.members_followed", text(encode_member_change(followed)), change_again});
  MemberChange conditional = followed;
  conditional.expected = consensus::Membership{.voters = {NodeId(1)}};
  formats.push_back({"service.members_followed_if", text(encode_member_change(conditional)), change_again});
}

// ---- storage --------------------------------------------------------------------------------------------

constexpr wal::SegmentIdentity kSegment{.log_id = 7, .sequence = 2};

/// One frame at the beginning of a segment.
std::string log_frame(GroupId group, WriteSeq write_seq, const std::vector<wal::LogOp>& ops) {
  std::string bytes(wal::kFrameHeadBytes, '\0');
  std::vector<std::uint32_t> checksums;
  wal::append_group_meta(bytes, group, write_seq, ops, checksums);
  const auto meta_size = static_cast<std::uint32_t>(bytes.size() - wal::kFrameHeadBytes);
  for (const wal::LogOp& op : ops) {
    bytes += op.entry.payload.view();
  }
  wal::seal_frame(bytes, 0,
                  {.batch_start = 4096, .size = static_cast<std::uint32_t>(bytes.size()), .meta_size = meta_size},
                  kSegment, 4096);
  return bytes;
}

std::string log_end(wal::FrameKind kind, const wal::EndFrame& end) {
  std::string bytes;
  wal::append_end_frame(bytes, kind, end);
  const auto size = static_cast<std::uint32_t>(bytes.size());
  wal::seal_frame(
      bytes, 0,
      {.batch_start = 4096, .size = size, .meta_size = size - static_cast<std::uint32_t>(wal::kFrameHeadBytes)},
      kSegment, 4096);
  return bytes;
}

std::string log_frame_again(const Buffer& bytes) {
  std::optional<wal::Frame> frame = wal::decode_frame(bytes.view());
  if (!frame) {
    return {};
  }
  for (const wal::Frame::Payload& payload : frame->payloads) {
    frame->ops[payload.op].entry.payload = bytes.slice(payload.offset, payload.size);
  }
  return frame->kind == wal::FrameKind::group ? log_frame(frame->group, frame->write_seq, frame->ops)
                                              : log_end(frame->kind, frame->end);
}

void add_log(std::vector<Format>& formats) {
  using namespace wal;  // NOLINT(google-build-using-namespace)
  using Kind = LogOp::Kind;
  const EntryId id{LogIndex(300), Term(3)};
  const Buffer blob = Buffer::copy_of("blob");
  const std::vector<LogOp> ops = {
      {.kind = Kind::set_state, .entry = {}, .key = {}, .blob = blob},
      {.kind = Kind::put, .entry = {id, 1, Buffer::copy_of("payload")}, .key = {}, .blob = {}},
      {.kind = Kind::truncate_from, .entry = {{LogIndex(301), Term()}, 0, {}}, .key = {}, .blob = {}},
      {.kind = Kind::discard_below, .entry = {id, 0, {}}, .generation = Generation(2), .key = {}, .blob = blob},
      {.kind = Kind::reset_to, .entry = {id, 0, {}}, .generation = Generation(3), .key = {}, .blob = blob},
      {.kind = Kind::set_cell, .entry = {}, .key = Buffer::copy_of("key"), .blob = blob},
      {.kind = Kind::restore_base, .entry = {id, 0, {}}, .generation = Generation(4), .key = {}, .blob = blob}};
  formats.push_back({"log.frame", log_frame(GroupId(1), WriteSeq(9), ops), log_frame_again});
  formats.push_back({"log.removal",
                     log_frame(GroupId(1), WriteSeq(9), {{.kind = Kind::remove_group, .generation = Generation(4)}}),
                     log_frame_again});
  formats.push_back(
      {"log.batch_end", log_end(FrameKind::batch_end, {.first_live = 2, .uncertain_tail = true}), log_frame_again});
  formats.push_back({"log.segment_end", log_end(FrameKind::segment_end, {.first_live = 2}), log_frame_again});
  // Only the first copy: zeros and the second copy follow.
  const auto copy_of = [](const SegmentHeader& header) {
    return encode_segment_header(header).substr(0, kHeaderCopyBytes);
  };
  formats.push_back({"log.segment_header",
                     copy_of({.log_id = 7,
                              .sequence = 3,
                              .first_live = 2,
                              .capacity = 1U << 20,
                              .previous_cut_at = 5000,
                              .uncertain_tail = true}),
                     again(
                         [](const Buffer& bytes) {
                           std::string block = text(bytes);
                           block.resize(kSegmentHeaderBytes, '\0');
                           return decode_segment_header(block);
                         },
                         copy_of)});
}

// ---- the key-value store --------------------------------------------------------------------------------

std::string revision_again(const Buffer& bytes) {
  const Result<etcd::store::RecordView> view = etcd::store::read_record(bytes.view());
  if (!view) {
    return {};
  }
  etcd::store::NewRecord record = etcd::store::NewRecord::make({}, view->kv, view->tombstone);
  if (view->last) {
    record.mark_last();
  }
  return text(record.buffer()).substr(etcd::store::kRevisionKeyBytes);
}

void add_store(std::vector<Format>& formats) {
  using namespace etcd::store;  // NOLINT(google-build-using-namespace)
  const group::CommandHeader header{.kind = std::to_underlying(CommandKind::lease_revoke),
                                    .request = {NodeId(1), Incarnation(9), 300},
                                    .time = {1'700'000'000'000},
                                    .decided = 77};
  formats.push_back(
      {"command", text(group::encode_command(header, "request")),
       again([](const Buffer& bytes) { return group::decode_command(bytes.view()); },
             [](const group::Command& one) { return text(group::encode_command(one.header, one.request)); })});
  formats.push_back({"kv.meta", text(encode_meta({.applied = LogIndex(300), .revision = 40, .compact_revision = 7})),
                     again([](const Buffer& bytes) { return decode_meta(bytes.view()); },
                           [](const Meta& one) { return text(encode_meta(one)); })});
  formats.push_back({"kv.lease", text(encode_lease(60)),
                     again([](const Buffer& bytes) { return decode_lease(bytes.view()); },
                           [](std::int64_t ttl) { return text(encode_lease(ttl)); })});
  formats.push_back({"kv.idle_lease", text(encode_lease(60, 300)), [](const Buffer& bytes) {
                       std::uint64_t idle_ms = 0;
                       const Result<std::int64_t> ttl = decode_lease(bytes.view(), &idle_ms);
                       return text(encode_lease(ttl.value_or(0), idle_ms));
                     }});
  formats.push_back({"kv.lease_fence", text(encode_lease_fence(Term(5))), [](const Buffer& bytes) {
                       Term fence;
                       return decode_lease_fence(bytes.view(), fence) ? text(encode_lease_fence(fence)) : std::string();
                     }});
  formats.push_back({"kv.version", text(encode_version_record({.version = 1})),
                     again([](const Buffer& bytes) { return read_version_record(bytes.view()); },
                           [](const VersionRecord& one) { return text(encode_version_record(one)); })});
  formats.push_back({"kv.version_of_member", text(with_version(Buffer(), 1)), [](const Buffer& bytes) {
                       return text(with_version(Buffer(), published_version(bytes.view())));
                     }});
  formats.push_back(
      {"kv.member_urls",
       consensus::member_urls_text({.node = NodeId(1), .urls = "http://a:1,http://b:1", .will_vote = true}),
       [](const Buffer& bytes) {
         return consensus::member_urls_text(consensus::member_urls_from_text(NodeId(1), bytes.view()));
       }});
  formats.push_back({"kv.auth_status", text(etcd::auth::encode_status({.is_enabled = true, .revision = 300})),
                     again([](const Buffer& bytes) { return etcd::auth::read_status(bytes.view()); },
                           [](const etcd::auth::AuthStatus& one) { return text(etcd::auth::encode_status(one)); })});
  const etcd::auth::User user{.password = "hash", .roles = {"reader", "root"}};
  formats.push_back({"kv.user", text(etcd::auth::encode_user("name", user)),
                     again([](const Buffer& bytes) { return etcd::auth::read_user(bytes.view()); },
                           [](const etcd::auth::User& one) { return text(etcd::auth::encode_user("name", one)); })});
  const etcd::auth::Role role{
      .permissions = {{etcd::auth::Permission::write, "a", "b"}, {etcd::auth::Permission::read_write, "c", ""}}};
  formats.push_back({"kv.role", text(etcd::auth::encode_role("name", role)),
                     again([](const Buffer& bytes) { return etcd::auth::read_role(bytes.view()); },
                           [](const etcd::auth::Role& one) { return text(etcd::auth::encode_role("name", one)); })});
  const etcd::auth::Request request{.name = "name",
                                    .role = "role",
                                    .no_password = true,
                                    .password = "hash",
                                    .has_permission = true,
                                    .permission = role.permissions[0],
                                    .token = "token"};
  formats.push_back({"kv.auth_request", text(etcd::auth::encode_request(request)),
                     again([](const Buffer& bytes) { return etcd::auth::read_request(bytes.view()); },
                           [](const etcd::auth::Request& one) { return text(etcd::auth::encode_request(one)); })});
  const etcd::auth::AuthenticatedRequest requested{
      .caller = {.kind = etcd::auth::Caller::Kind::user, .user = "name", .revision = 300},
      .kind = 1,
      .request = "request"};
  formats.push_back({"kv.callers_request", text(etcd::auth::encode(requested)),
                     again([](const Buffer& bytes) { return etcd::auth::read_authenticated_request(bytes.view()); },
                           [](const etcd::auth::AuthenticatedRequest& one) { return text(etcd::auth::encode(one)); })});
  formats.push_back({"kv.version_raise",
                     text(encode_version_raise({.version = 1, .members = {NodeId(1), NodeId(300)}})),
                     again([](const Buffer& bytes) { return read_version_raise(bytes.view()); },
                           [](const VersionRaise& one) { return text(encode_version_raise(one)); })});
  const etcd::wire::KeyValue pair{
      .key = "key", .create_revision = 2, .mod_revision = 300, .version = 4, .value = "value", .lease = 77};
  for (const bool is_tombstone : {false, true}) {
    NewRecord record = NewRecord::make({}, is_tombstone ? etcd::wire::KeyValue{.key = "key"} : pair, is_tombstone);
    record.mark_last();
    formats.push_back({is_tombstone ? "kv.tombstone" : "kv.revision", text(record.buffer()).substr(kRevisionKeyBytes),
                       revision_again});
  }
}

// ---- the member table -----------------------------------------------------------------------------------

/// The member table's state machine, which reads and writes its record as part of a snapshot.
class TableOfMembers final : public cluster::MemberStateMachine::Observer {
 public:
  void apply(const Buffer& request) {
    group::Work work;
    static_cast<void>(state_machine_.apply({state_machine_.applied().next(), Term(1)},
                                           group::encode_command({}, request.view()), work, {}));
  }
  [[nodiscard]] Status restore(ByteView record) {
    state_machine_.begin_restore(group::kFirstGeneration);
    QUORATE_TRY(state_machine_.restore("\1", record));
    QUORATE_TRY(state_machine_.finish_restore());
    state_machine_.adopt_restored();
    return {};
  }
  [[nodiscard]] std::string record(LogIndex index) {
    env::RecordBatch batch;
    static_cast<void>(state_machine_.collect(index, batch));
    return text(batch.ops.at(0).value);
  }
  [[nodiscard]] LogIndex applied() const { return state_machine_.applied(); }

  void on_command_applied(const group::RequestOrigin& /*origin*/) override {}
  void on_replaced() override {}

 private:
  fakes::TestLoop loop_;
  fakes::TestEntropy entropy_{1};
  env::MemoryRecords memory_;
  env::MemoryRecordStore records_{memory_, loop_, loop_, entropy_};
  cluster::MemberStateMachine state_machine_{GroupId(3), records_, *this};
};

void add_member_table(std::vector<Format>& formats) {
  const auto record_again = [](const Buffer& bytes) {
    TableOfMembers table;
    return table.restore(bytes.view()) ? table.record(table.applied()) : std::string();
  };
  TableOfMembers table;
  const std::vector<consensus::MemberUrls> initial_members{{NodeId(1), "a"}, {NodeId(2), "b"}};
  table.apply(cluster::MemberTable::publication(NodeId(1), 1, {"n", {"c"}}, initial_members));
  formats.push_back({"member_table.record", table.record(LogIndex(300)), record_again});
  table.apply(cluster::MemberTable::listing(GroupId(7), {.voters = {NodeId(1)}, .learners = {NodeId(2)}}));
  formats.push_back({"member_table.record_with_group", table.record(LogIndex(300)), record_again});
}

// ---- the znode store ------------------------------------------------------------------------------------

/// `decode`: one of the command decoders.
template <class Command>
void add_znode_command(std::vector<Format>& formats, const std::string& name, const Command& command,
                       std::optional<Command> (*decode)(ByteView)) {
  formats.push_back({"znode." + name, text(zookeeper::tree::encode(command)),
                     again([decode](const Buffer& bytes) { return decode(bytes.view()); },
                           [](const Command& one) { return text(zookeeper::tree::encode(one)); })});
}

template <class Record>
void add_znode_record(std::vector<Format>& formats, const std::string& name, const Record& record) {
  formats.push_back({"znode." + name, zookeeper::tree::encode(record), [](const Buffer& bytes) {
                       Record one;
                       return zookeeper::tree::decode(bytes.view(), one) ? zookeeper::tree::encode(one) : std::string();
                     }});
}

void add_znode_node(std::vector<Format>& formats, const std::string& name, const zookeeper::tree::NodeImage& node,
                    const zookeeper::tree::AclTable& acl) {
  formats.push_back({"znode." + name, zookeeper::tree::encode(node, acl), [](const Buffer& bytes) {
                       zookeeper::tree::AclTable lists;
                       zookeeper::tree::NodeImage one;
                       return zookeeper::tree::decode(bytes.view(), one, lists) ? zookeeper::tree::encode(one, lists)
                                                                                : std::string();
                     }});
}

void add_znodes(std::vector<Format>& formats) {
  using namespace zookeeper::tree;  // NOLINT(google-build-using-namespace)
  constexpr std::string_view kPassword = "0123456789abcdef";
  const std::string identities = Caller::encode({{"ip", "10.0.0.7"}});
  add_znode_command(formats, "connect", ConnectCommand{.session = 7, .timeout_ms = 10'000, .password = kPassword},
                    &decode_connect);
  add_znode_command(formats, "write",
                    WriteCommand{.session = 7,
                                 .connect_index = 300,
                                 .sequence = 2,
                                 .identities = identities,
                                 .operation = std::to_underlying(Operation::set_data),
                                 .body = "request"},
                    &decode_write);
  codec::Writer writes;
  append_write(writes, std::to_underlying(Operation::set_data), "request");
  append_write(writes, std::to_underlying(Operation::close_session), "");
  add_znode_command(
      formats, "write_batch",
      WriteBatchCommand{
          .session = 7, .connect_index = 300, .sequence = 2, .identities = identities, .writes = writes.view()},
      &decode_write_batch);
  add_znode_command(formats, "expire", ExpireCommand{.session = 7, .connect_index = 300}, &decode_expire);
  add_znode_command(formats, "tool", ToolCommand{.operation = std::to_underlying(Operation::create), .body = "request"},
                    &decode_tool);

  add_znode_record(formats, "state", StateRecord{.index = LogIndex(300), .zxid = (std::int64_t{3} << 32) + 1});
  add_znode_record(formats, "children", ChildrenImage{.zxid = (std::int64_t{3} << 32) + 1, .created = 300});
  Session session{.connect_index = 300, .sequence = 2, .timeout_ms = 10'000};
  std::ranges::copy(kPassword, session.password.begin());
  add_znode_record(formats, "session", session);
  add_znode_record(formats, "idle_session", Session{.idle_ms = 300});
  add_znode_record(formats, "state_with_fence", StateRecord{.index = LogIndex(300), .zxid = 7, .fence = Term(5)});
  AclTable acl;
  NodeImage node{.czxid = 300,
                 .mzxid = 302,
                 .ctime_ms = 1'700'000'000'000,
                 .mtime_ms = 1'700'000'000'500,
                 .version = 2,
                 .aversion = 1};
  add_znode_node(formats, "node_without_data", node, acl);
  node.owner = 7;
  node.acl = acl.use({{31, {"digest", "user:hash"}}, {1, {"world", "anyone"}}});
  node.data = "data";
  add_znode_node(formats, "node", node, acl);

  const std::string list = add_acl_record(node.acl, acl);
  const std::string key = acl.record_of(node.acl);
  formats.push_back({"znode.acl", key + list, [size = key.size()](const Buffer& bytes) {
                       AclTable lists;
                       return decode_acl_record(bytes.view().substr(0, size), bytes.view().substr(size), lists)
                                  ? std::string(bytes.view())
                                  : std::string();
                     }});
  formats.push_back({"znode.node_with_acl_key", encode(node, acl), [lists = acl](const Buffer& bytes) mutable {
                       NodeImage one;
                       return decode(bytes.view(), one, lists) ? encode(one, lists) : std::string();
                     }});
}

// ---- async commit and reads on followers ----------------------------------------------------------------

void add_transactions(std::vector<Format>& formats) {
  using namespace ranges;
  const Buffer key = Buffer::copy_of("key");
  const auto add_operation = [&](const std::string& name, const mvcc::Operation& operation) {
    formats.push_back({"txn." + name, text(encode_request({RangeId(1'000'000'001), 3, operation})),
                       again(decode_request, [](const Request& one) { return text(encode_request(one)); })});
  };
  add_operation("async_prewrite", mvcc::Prewrite{.mutations = {{.key = key}},
                                                 .primary = key,
                                                 .start_ts = 5,
                                                 .async_commit_ts = 300,
                                                 .secondaries = {Buffer::copy_of("other")}});
  add_operation("check_secondary_locks", mvcc::CheckSecondaryLocks{{key}, 5});

  const mvcc::Lock lock{.start_ts = 5, .min_commit_ts = 300, .is_async_commit = true};
  formats.push_back({"txn.async_head", mvcc::encode_head({.lock = lock, .primary = "key", .secondaries = {"other"}}),
                     again([](const Buffer& bytes) { return mvcc::decode_head(bytes.view()); }, mvcc::encode_head)});

  const auto encode = [](const TransactionMessage& message) { return text(encode_transaction_message(message)); };
  const auto add_message = [&](const std::string& name, const TransactionMessage& message) {
    formats.push_back({"txn." + name, encode(message), again(decode_transaction_message, encode)});
  };
  const CallId call{Incarnation(7), 300};
  add_message("replica_read_request", ReplicaReadRequest{call, {{9, key}}});
  add_message("replica_read_response", ReplicaReadResponse{call, {{9, Term(2)}}});

  const auto request_of = [](service::CallMessage message, const PromiseCall::Request& request) {
    message.body = service::encode_request_body<PromiseCall>(request);
    return text(service::encode_call_request(message));
  };
  const auto response_to = [](const service::CallMessage& message, const PromiseCall::Response& response) {
    return text(service::encode_call_response(message, service::encode_response_body<PromiseCall>(response)));
  };
  const auto call_again = again(service::decode_call_message, [=](const service::CallMessage& one) {
    return one.is_response ? response_to(one, service::decode_response_body<PromiseCall>(one.body).value())
                           : request_of(one, service::decode_request_body<PromiseCall>(one.body).value());
  });
  const service::CallMessage head{.call = PromiseCall::kId, .incarnation = call.incarnation, .number = call.ticket};
  formats.push_back({"call.safe_timestamp_request", request_of(head, {400, call}), call_again});
  formats.push_back({"call.safe_timestamp_response",
                     response_to(head, {400, call, true, {{RangeId(4), Term(2), LogIndex(6)}}}), call_again});
}

std::vector<Format> all_formats() {
  std::vector<Format> formats;
  for (auto* add : {add_raft, add_multipaxos, add_zab, add_paxos, add_memberships, add_groups, add_peers, add_services,
                    add_log, add_store, add_member_table, add_znodes, add_transactions}) {
    add(formats);
  }
  return formats;
}

// ---- the files ------------------------------------------------------------------------------------------

std::string file_of(Version version) { return "version_" + std::to_string(version) + ".txt"; }

/// Name and hexadecimal bytes of each line.
std::vector<std::pair<std::string, std::string>> lines_of(Version version) {
  std::vector<std::pair<std::string, std::string>> lines;
  std::ifstream file(file_of(version));
  for (std::string name, hex; file >> name >> hex;) {
    lines.emplace_back(name, hex);
  }
  return lines;
}

TEST(Formats, WhatEveryVersionWroteIsReadAndWrittenAgain) {
  const std::vector<Format> formats = all_formats();
  for (Version version = 1; version <= kNewestVersion; ++version) {
    for (const auto& [name, hex] : lines_of(version)) {
      const auto format = std::ranges::find(formats, name, &Format::name);
      ASSERT_NE(format, formats.end()) << file_of(version) << ": " << name << " is no format any more";
      EXPECT_EQ(bytes_to_hex(format->again(Buffer::adopt(bytes_from_hex(hex)))), hex)
          << file_of(version) << ": " << name;
    }
  }
}

TEST(Formats, WhatIsWrittenTodayIsInAFile) {
  std::string missing;
  for (const Format& format : all_formats()) {
    EXPECT_EQ(bytes_to_hex(format.again(Buffer::copy_of(format.written))), bytes_to_hex(format.written)) << format.name;
    bool is_known = false;
    for (Version version = 1; version <= kNewestVersion; ++version) {
      const auto lines = lines_of(version);
      is_known |= std::ranges::count(lines, std::pair(format.name, bytes_to_hex(format.written))) > 0;
    }
    if (!is_known) {
      missing += format.name + " " + bytes_to_hex(format.written) + "\n";
    }
  }
  const char* const rewrite = std::getenv("QUORATE_REWRITE");
  if (rewrite != nullptr && *rewrite != '\0') {
    std::ofstream(file_of(kNewestVersion), std::ios::app) << missing;
  } else {
    EXPECT_EQ(missing, "") << "Version " << kNewestVersion
                           << " does not write these bytes. If it is released, the change "
                           << "needs a new version (src/base/version.h); else QUORATE_REWRITE=1 adds the lines to "
                           << file_of(kNewestVersion);
  }
}

TEST(Formats, AnUnknownCriticalFieldOfARecordIsNamed) {
  codec::Writer fields;
  codec::write_critical_field(fields, 4, 9, "");
  const std::string field = fields.take();
  codec::Writer value;
  value.u8(2);  // the format with added fields
  value.u64(300);
  value.sized_bytes(field);
  const auto key = [](etcd::store::RecordKind kind) { return std::string(1, static_cast<char>(kind)); };
  etcd::store::LoadedState image(kNewestVersion);
  ASSERT_TRUE(image.add(key(etcd::store::RecordKind::meta), etcd::store::encode_meta({}).view()));
  const std::string status = text(etcd::auth::encode_status({.is_enabled = true, .revision = 3})) + field;
  const Status results[] = {TableOfMembers().restore(value.view()),
                            image.add(key(etcd::store::RecordKind::auth), status)};
  for (const Status& result : results) {
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code, ErrorCode::newer_format);
    EXPECT_TRUE(result.error().text.contains("has field 4, which version 9 has added")) << result.error().text;
  }
}

}  // namespace
}  // namespace quorate
