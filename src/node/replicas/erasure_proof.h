#pragma once
// The proof that allows a replica's erasure: a current group has every entry that the replica has committed.
//
// The table that places a group is no proof. If disks were rolled back, the group may have moved on without entries
// that only this replica still has. docs/internals/models.md#erasure describes the model that checks these rules.
// Values and pure functions. Format: docs/internals/formats/group_message.md.

#include <cstdint>
#include <span>
#include <string>

#include "group/replica/log_reader.h"

namespace quorate::node {

enum class Proof : std::uint8_t {
  unknown,  ///< no leader has responded yet
  lacking,  ///< the replica may have the only copy of a committed entry
  given,
};

/// Entries of a group that a current group has: its leader has committed them, or a successor was made from them.
struct HeldHistory {
  group::Lineage lineage{};
  bool is_sealed = false;  ///< the entries after these change no data

  friend bool operator==(const HeldHistory&, const HeldHistory&) = default;
};

[[nodiscard]] std::string encode_held_history(const HeldHistory& held);
/// The lineage is empty if the bytes are malformed. Such a history proves nothing.
[[nodiscard]] HeldHistory decode_held_history(ByteView bytes);

/// The entries that the replica has committed.
[[nodiscard]] group::Lineage committed_part_of(const group::LogHistory& history);
/// True for a leader that knows all committed entries, because it has committed one in its own term.
[[nodiscard]] bool knows_all_commits(const consensus::CoreStatus& status, const group::LogHistory& history);
/// The encoded HeldHistory with which a replica responds to a request for proof. Empty unless knows_all_commits().
[[nodiscard]] std::string testimony_of(group::Replica& replica);

/// True if `held` has all data that a replica with the history `own` has committed.
[[nodiscard]] bool has_all(const HeldHistory& held, const group::LogHistory& own);
/// Judges encoded histories. A successor that was made from several histories may have a part of each, so all of them
/// must agree. Without any, the proof is lacking.
[[nodiscard]] Proof judge(std::span<const std::string> held, const group::LogHistory& own);

}  // namespace quorate::node
