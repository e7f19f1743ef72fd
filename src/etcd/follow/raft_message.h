#pragma once
// The messages of etcd's peer protocol that a learner needs: a subset of raftpb.Message (go.etcd.io/raft). Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "etcd/files/backup/etcd_wal.h"

namespace quorate::etcd::follow {

using backup::EtcdEntry;

struct RaftMessage {
  enum class Type : std::uint32_t {
    append = 3,
    append_response = 4,
    snapshot = 7,
    heartbeat = 8,
    heartbeat_response = 9
  };

  Type type{};
  std::uint64_t to = 0;
  std::uint64_t from = 0;
  std::uint64_t term = 0;
  /// In an append, the index before `entries`. In its response, the acknowledged index, or else the rejected one.
  std::uint64_t index = 0;
  std::vector<EtcdEntry> entries{};
  std::uint64_t commit = 0;  ///< in a heartbeat, it never exceeds what the receiver has acknowledged
  bool is_rejection = false;
  std::uint64_t reject_hint = 0;  ///< the last index that the rejecting member has
  std::string context{};          ///< identifies a heartbeat; the response repeats it
};

[[nodiscard]] std::string encode_raft_message(const RaftMessage& message);
/// Returns nullopt if the message is malformed, or its entries are not consecutive.
[[nodiscard]] std::optional<RaftMessage> decode_raft_message(ByteView bytes);

/// Encodes a raftpb.Entry.
[[nodiscard]] std::string encode_entry(const EtcdEntry& entry);
[[nodiscard]] std::optional<EtcdEntry> decode_entry(ByteView bytes);

}  // namespace quorate::etcd::follow
