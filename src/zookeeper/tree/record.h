#pragma once
// The records of the znode store. docs/internals/formats/znode.md describes their format.
//
// A key is the record kind followed by a path or a session id. Parents sort before their children. Value types.

#include <array>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "zookeeper/tree/acl.h"
#include "zookeeper/tree/command.h"
#include "zookeeper/tree/tree.h"

namespace quorate::codec {
struct UnknownField;
}

namespace quorate::zookeeper::tree {

/// Since version 4, a longer ACL may have a record of its own, to which the records of its nodes refer.
inline constexpr std::size_t kMaxInlineAclBytes = 256;

enum class RecordKind : char { acl = 0, state = 1, node = 2, children = 3, session = 4 };

struct Session {
  std::uint64_t connect_index = 0;  ///< log index of the session's latest connect command
  std::uint64_t sequence = 0;       ///< sequence number of the last write applied since that connect
  std::int32_t timeout_ms = 0;
  std::array<char, kPasswordBytes> password{};
  std::uint64_t idle_ms = 0;  ///< see group/state_machine/lease_checkpoint.h
  friend bool operator==(const Session&, const Session&) = default;
};

/// The end of a session whose records are erased in several batches.
struct SessionEnd {
  std::int64_t session = 0;
  std::int64_t zxid = 0;
};

struct StateRecord {
  LogIndex index;
  std::int64_t zxid = 0;
  Term fence{};  ///< see group::is_from_deposed_leader()
  /// Set if the entry after `index` ends this session, and some of its ephemeral nodes are already missing.
  std::optional<SessionEnd> ending{};
};

/// `space` is the common prefix of the group's record keys (group::RecordSpace::first()).
[[nodiscard]] Buffer record_key(const Buffer& space, RecordKind kind, ByteView name);
[[nodiscard]] std::string session_key(std::int64_t id);
/// Decodes a session id. `key` must not include the record kind.
[[nodiscard]] std::optional<std::int64_t> session_of(ByteView key);

[[nodiscard]] std::string encode(const StateRecord& state);
[[nodiscard]] std::string encode(const NodeImage& image, const AclTable& acl);
[[nodiscard]] std::string encode(const ChildrenImage& children);
[[nodiscard]] std::string encode(const Session& session);
/// Gives the list a record, and returns its value. The key is then AclTable::record_of().
[[nodiscard]] std::string add_acl_record(AclId id, AclTable& acl);
/// Returns the record of a node with a checksum in place of its ACL. Replicas may store the same ACL in different ways.
[[nodiscard]] std::string comparable_node(ByteView bytes);
/// NodeImage::mtime_ms of a node's record, without decoding the rest. 0 if the record is malformed.
[[nodiscard]] std::int64_t mtime_ms_of(ByteView bytes);

// These return false if the record is corrupt or was written by a newer binary. If the record has an unknown critical
// field, it is reported in `unknown`, unless that is null.
[[nodiscard]] bool decode(ByteView bytes, StateRecord& state, codec::UnknownField* unknown = nullptr);
[[nodiscard]] bool decode(ByteView bytes, NodeImage& image, AclTable& acl, codec::UnknownField* unknown = nullptr);
[[nodiscard]] bool decode(ByteView bytes, ChildrenImage& children, codec::UnknownField* unknown = nullptr);
[[nodiscard]] bool decode(ByteView bytes, Session& session, codec::UnknownField* unknown = nullptr);
[[nodiscard]] bool decode_acl_record(ByteView key, ByteView bytes, AclTable& acl,
                                     codec::UnknownField* unknown = nullptr);

}  // namespace quorate::zookeeper::tree
