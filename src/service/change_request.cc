#include "service/change_request.h"

#include <algorithm>

#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/membership_codec.h"

namespace quorate::service {
namespace {

constexpr std::uint8_t kChangeLayout = 1;
constexpr std::uint64_t kChangeCallerField = 1;
constexpr std::uint64_t kChangeExpectedField = 2;

bool is_sound(const MemberChange& change) {
  using Kind = MemberChange::Kind;
  const bool is_set = change.kind == Kind::set || change.kind == Kind::follow;
  const bool may_lack_node = is_set || change.adds_member();
  const bool has_urls = change.adds_member() || change.kind == Kind::update;
  const bool is_printable = std::ranges::all_of(change.urls, [](char c) { return c > 0x20 && c < 0x7F; });
  const bool is_known_kind = change.kind >= Kind::add && change.kind <= Kind::demote;
  const bool has_valid_node = may_lack_node || !change.node.is_none();
  const bool has_valid_urls =
      has_urls == !change.urls.empty() && change.urls.size() <= consensus::kMaxMemberUrlsBytes && is_printable;
  if (!is_known_kind) {
    return false;
  }
  return has_valid_node && has_valid_urls && is_set == !change.voters.empty();
}

}  // namespace

Buffer encode_member_change(const MemberChange& change) {
  codec::Writer writer;
  writer.u8(kChangeLayout);
  writer.u8(static_cast<std::uint8_t>(change.kind));
  writer.varint(change.node.value());
  writer.varint(change.max_learners);
  writer.sized_bytes(change.urls);
  consensus::write_nodes(writer, change.voters);
  if (change.kind == MemberChange::Kind::follow) {
    consensus::write_nodes(writer, change.learners);
  }
  if (change.kind == MemberChange::Kind::replace) {
    writer.varint(change.replaced.value());
  }
  if (change.kind == MemberChange::Kind::demote) {
    writer.varint(change.successor.value());
  }
  if (!change.caller.empty()) {
    codec::write_added_field(writer, kChangeCallerField, change.caller);
  }
  if (change.expected) {
    codec::write_added_field(writer, kChangeExpectedField, consensus::encode_membership(*change.expected).view());
  }
  return writer.take_buffer();
}

std::optional<MemberChange> decode_member_change(ByteView bytes, codec::UnknownField* unknown) {
  codec::Reader reader(bytes);
  MemberChange change;
  const std::uint8_t layout = reader.u8();
  change.kind = static_cast<MemberChange::Kind>(reader.u8());
  change.node = NodeId(reader.varint());
  change.max_learners = static_cast<std::uint32_t>(reader.varint());
  change.urls = std::string(reader.sized_bytes());
  if (layout != kChangeLayout || !consensus::read_nodes(reader, change.voters)) {
    return std::nullopt;
  }
  if (change.kind == MemberChange::Kind::follow && !consensus::read_nodes(reader, change.learners)) {
    return std::nullopt;
  }
  if (change.kind == MemberChange::Kind::replace) {
    change.replaced = NodeId(reader.varint());
  }
  if (change.kind == MemberChange::Kind::demote) {
    change.successor = NodeId(reader.varint());
  }
  codec::AddedFields added;
  change.caller = std::string(added.find(reader, kChangeCallerField).value_or(ByteView()));
  if (const std::optional<ByteView> expected = added.find(reader, kChangeExpectedField)) {
    change.expected = consensus::decode_membership(*expected, unknown);
    if (!change.expected) {
      return std::nullopt;
    }
  }
  const bool is_read = added.finish(reader);
  if (unknown != nullptr) {
    *unknown = added.unknown();
  }
  return is_read && is_sound(change) ? std::optional(std::move(change)) : std::nullopt;
}

Buffer encode_member_response(NodeId node) {
  codec::Writer writer;
  writer.u64(node.value());
  return writer.take_buffer();
}

NodeId read_member_response(ByteView body) {
  codec::Reader reader(body);
  return NodeId(reader.u64());
}

}  // namespace quorate::service
