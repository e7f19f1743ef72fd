#pragma once
// The encoding of a Membership, which the log stores with its first index, and of a Configuration, the payload of
// configuration entries.
//
// Layout: a layout byte (1), then the voters, outgoing voters and learners. Each list is a varint count and ascending
// varint node ids.
// With URLs the layout byte is 2, and a varint count of members follows the lists. Each member has: its varint node id
// (ascending), one byte (1: the leader will promote it, else 0), a varint length, and the URLs.
// The added fields (codec/added_fields.h) come last. Field 1 is critical and holds the sorted weights, each as varint
// group, node id and weight. It is absent if majorities decide.
// Invariants: 1. decode reads what encode wrote.
//             2. decode accepts only what this or a later version can encode, with at most kMaxMembers nodes per list.
//             3. decode allocates memory only for bytes that are present.
// Pure functions.

#include <cstddef>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "codec/added_fields.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/entry.h"

namespace quorate::consensus {

/// Maximum number of nodes in one list. Far more than any protocol here needs.
inline constexpr std::size_t kMaxMembers = 128;

/// Writes a list of nodes: a varint count, then ascending varint node ids.
void write_nodes(codec::Writer& writer, const std::vector<NodeId>& nodes);
/// Reads what write_nodes() wrote. False if the bytes are invalid.
[[nodiscard]] bool read_nodes(codec::Reader& reader, std::vector<NodeId>& nodes);

[[nodiscard]] Buffer encode_membership(const Membership& membership);

/// Returns nullopt if the bytes are invalid, or have a critical field that this version does not know. Such a field is
/// reported through `unknown`.
[[nodiscard]] std::optional<Membership> decode_membership(ByteView bytes, codec::UnknownField* unknown = nullptr);

inline constexpr std::size_t kMaxMemberUrls = 3 * kMaxMembers;
/// Limit for the URLs of one member, which are printable characters without spaces.
inline constexpr std::size_t kMaxMemberUrlsBytes = 2048;

/// Returns the text that a state machine stores for a member: its URLs, followed by ` joins` if the member is a learner
/// that the leader will promote.
[[nodiscard]] std::string member_urls_text(const MemberUrls& member);
[[nodiscard]] MemberUrls member_urls_from_text(NodeId node, std::string_view text);

[[nodiscard]] Buffer encode_configuration(const Configuration& configuration);
/// The inverse of encode_configuration(). Fails in the same cases as decode_membership().
[[nodiscard]] std::optional<Configuration> decode_configuration(ByteView bytes, codec::UnknownField* unknown = nullptr);

}  // namespace quorate::consensus
