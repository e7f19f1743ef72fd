#pragma once
// A node's records about its own disk. Values; known_incarnations.h stores them.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "net/peer/disk_ancestry.h"

namespace quorate::peer {

/// The point from which a member's data differs from that of others.
struct Divergence {
  GroupId group;
  LogIndex index;        ///< the first entry that is known to differ, or the entry after which the states were compared
  std::string detail{};  ///< how the states differ; empty if the logs have forked

  friend bool operator==(const Divergence&, const Divergence&) = default;
};

/// Shortens a long `detail`, so that the result fits into a refusal.
inline void write_divergence(codec::Writer& writer, const Divergence& divergence) {
  constexpr std::size_t kMaxDetailBytes = 200;
  writer.varint(divergence.group.value());
  writer.varint(divergence.index.value());
  writer.sized_bytes(ByteView(divergence.detail).substr(0, kMaxDetailBytes));
}

[[nodiscard]] inline Divergence read_divergence(codec::Reader& reader) {
  return {GroupId(reader.varint()), LogIndex(reader.varint()), std::string(reader.sized_bytes())};
}

struct DiskState {
  static constexpr std::size_t kMaxProvers = 64;
  static constexpr std::size_t kMaxForks = 16;

  DiskAncestry ancestry;
  /// The peers that have proved a rollback of this disk. Empty if there was none, or it has been repaired.
  std::vector<NodeId> provers;
  /// Set if the data differs from that of a majority. The node then takes part in nothing.
  std::optional<Divergence> quarantine;
  /// The members' URLs when the quarantine began, for a rejoin. An encoded consensus::Configuration, or empty.
  std::string member_urls;
  /// The log has lost frames, and the node has not yet added all of its groups again.
  bool may_lack_groups = false;
  bool has_unique_incarnations = false;  ///< set from the second start on
  std::string backup_holds{};            ///< an encoded group::BackupHolds
  /// The peers that have committed other entries, until one side is quarantined. Stored without Divergence::detail.
  std::vector<std::pair<NodeId, Divergence>> forks{};

  /// The number that identifies a process in requests and commands. A rollback repeats the number of the start, and
  /// an old command would then be taken for the result of a new request. So 32 random bits follow that number.
  [[nodiscard]] Incarnation incarnation_of(const ProcessInstance& instance) const {
    return has_unique_incarnations ? Incarnation(instance.incarnation.value() << 32 | instance.start >> 32)
                                   : instance.incarnation;
  }
};

}  // namespace quorate::peer
