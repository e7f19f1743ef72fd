#include "consensus/contract/membership_codec.h"

#include <algorithm>

#include "base/assert.h"

namespace quorate::consensus {
namespace {

constexpr std::uint8_t kLayout = 1;
constexpr std::uint8_t kLayoutWithMemberUrls = 2;
constexpr std::string_view kJoins = " joins";
constexpr std::uint64_t kWeightsField = 1;
constexpr std::uint64_t kVersionWithWeights = 1;

void write_membership(codec::Writer& writer, const Membership& membership) {
  const std::size_t longest =
      std::max({membership.voters.size(), membership.outgoing_voters.size(), membership.learners.size()});
  QUORATE_ASSERT(longest <= kMaxMembers, "a membership is small", longest);
  write_nodes(writer, membership.voters);
  write_nodes(writer, membership.outgoing_voters);
  write_nodes(writer, membership.learners);
}

bool read_membership(codec::Reader& reader, Membership& membership) {
  return read_nodes(reader, membership.voters) && read_nodes(reader, membership.outgoing_voters) &&
         read_nodes(reader, membership.learners);
}

void write_added_fields(codec::Writer& writer, const Membership& membership) {
  if (membership.weights.empty()) {
    return;
  }
  codec::Writer weights;
  for (const quorum::VoterWeight& one : membership.weights) {
    weights.varint(one.group);
    weights.varint(one.node.value());
    weights.varint(one.weight);
  }
  codec::write_critical_field(writer, kWeightsField, kVersionWithWeights, weights.view());
}

bool read_weights(ByteView bytes, std::vector<quorum::VoterWeight>& weights) {
  codec::Reader reader(bytes);
  while (!reader.at_end()) {
    const std::uint64_t group = reader.varint();
    const NodeId node(reader.varint());
    const std::uint64_t weight = reader.varint();
    const bool has_bad_weight = weight == 0 || weight > UINT32_MAX;
    if (!reader.ok() || has_bad_weight || quorum::find_weight(weights, node) != nullptr) {
      return false;
    }
    weights.push_back({group, node, static_cast<std::uint32_t>(weight)});
  }
  return !weights.empty() && weights.size() <= 2 * kMaxMembers && std::ranges::is_sorted(weights);
}

bool read_added_fields(codec::Reader& reader, Membership& membership, codec::UnknownField* unknown) {
  codec::AddedFields fields;
  const std::optional<ByteView> weights = fields.find(reader, kWeightsField);
  const bool is_readable = (!weights || read_weights(*weights, membership.weights)) && fields.finish(reader);
  if (unknown != nullptr && fields.unknown().is_present()) {
    *unknown = fields.unknown();
  }
  return is_readable;
}

bool is_readable(ByteView urls) {
  return !urls.empty() && urls.size() <= kMaxMemberUrlsBytes &&
         std::ranges::all_of(urls, [](char c) { return c > 0x20 && c < 0x7F; });
}

bool read_member_urls(codec::Reader& reader, std::vector<MemberUrls>& member_urls) {
  const std::uint64_t count = reader.varint();
  if (count == 0 || count > kMaxMemberUrls || count > reader.remaining()) {
    return false;
  }
  for (std::uint64_t i = 0; i < count; ++i) {
    const NodeId node(reader.varint());
    const std::uint8_t flags = reader.u8();
    const ByteView urls = reader.sized_bytes();
    const bool is_malformed = !reader.ok() || node.is_none() || flags > 1 || !is_readable(urls);
    const bool is_out_of_order = !member_urls.empty() && node <= member_urls.back().node;
    if (is_malformed || is_out_of_order) {
      return false;
    }
    member_urls.push_back({node, std::string(urls), flags == 1});
  }
  return true;
}

}  // namespace

void write_nodes(codec::Writer& writer, const std::vector<NodeId>& nodes) {
  writer.varint(nodes.size());
  for (const NodeId node : nodes) {
    writer.varint(node.value());
  }
}

bool read_nodes(codec::Reader& reader, std::vector<NodeId>& nodes) {
  const std::uint64_t count = reader.varint();
  if (count > kMaxMembers || count > reader.remaining()) {
    return false;
  }
  nodes.reserve(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    const NodeId node(reader.varint());
    if (node.is_none() || (!nodes.empty() && node <= nodes.back())) {
      return false;
    }
    nodes.push_back(node);
  }
  return reader.ok();
}

Buffer encode_membership(const Membership& membership) {
  codec::Writer writer;
  writer.u8(kLayout);
  write_membership(writer, membership);
  write_added_fields(writer, membership);
  return writer.take_buffer();
}

std::optional<Membership> decode_membership(ByteView bytes, codec::UnknownField* unknown) {
  codec::Reader reader(bytes);
  Membership membership;
  if (reader.u8() != kLayout || !read_membership(reader, membership) ||
      !read_added_fields(reader, membership, unknown)) {
    return std::nullopt;
  }
  return membership;
}

std::string member_urls_text(const MemberUrls& member) {
  return member.urls + (member.will_vote ? std::string(kJoins) : std::string());
}

/// The URLs end at the first space. Unknown words after them are ignored, so that later versions can add some.
MemberUrls member_urls_from_text(NodeId node, std::string_view text) {
  const std::size_t end = std::min(text.find(' '), text.size());
  const std::string_view words = text.substr(end);
  return {node, std::string(text.substr(0, end)), words == kJoins || words.starts_with(std::string(kJoins) + ' ')};
}

Buffer encode_configuration(const Configuration& configuration) {
  if (configuration.member_urls.empty()) {
    return encode_membership(configuration.membership);
  }
  codec::Writer writer;
  writer.u8(kLayoutWithMemberUrls);
  write_membership(writer, configuration.membership);
  writer.varint(configuration.member_urls.size());
  for (const MemberUrls& member : configuration.member_urls) {
    QUORATE_ASSERT(is_readable(member.urls), "the URLs were checked before", member.node, member.urls.size());
    writer.varint(member.node.value());
    writer.u8(member.will_vote ? 1 : 0);
    writer.sized_bytes(member.urls);
  }
  write_added_fields(writer, configuration.membership);
  return writer.take_buffer();
}

std::optional<Configuration> decode_configuration(ByteView bytes, codec::UnknownField* unknown) {
  codec::Reader reader(bytes);
  const std::uint8_t layout = reader.u8();
  Configuration configuration;
  if ((layout != kLayout && layout != kLayoutWithMemberUrls) || !read_membership(reader, configuration.membership)) {
    return std::nullopt;
  }
  if ((layout == kLayoutWithMemberUrls && !read_member_urls(reader, configuration.member_urls)) ||
      !read_added_fields(reader, configuration.membership, unknown)) {
    return std::nullopt;
  }
  return configuration;
}

}  // namespace quorate::consensus
