#pragma once
// The lineage of a log: which leadership wrote which indexes. It outlives the entries, so two replicas can find the
// point of a fork even after both have discarded it.
//
// After a rollback of disks, two leaders may use the same term. So a run of one term is identified by the checksum of
// its first entry, normally the leader's no-op with its random payload (consensus::CoreConfig::noop_payload).
//
// Invariant: runs are sorted and do not overlap. There are gaps where the lineage is not known.
// Values and pure functions. Format: docs/internals/formats/group_message.md.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "codec/reader.h"
#include "codec/writer.h"
#include "consensus/contract/entry.h"
#include "net/peer/handshake.h"

namespace quorate::group {

struct Lineage {
  /// Consecutive entries of one term.
  struct Run {
    LogIndex first;
    LogIndex last;
    Term term;
    /// The checksum of the payload at `first`, or GroupConfig::bootstrap_checksum. Without it, the run may have begun
    /// earlier.
    std::optional<std::uint32_t> checksum{};

    friend bool operator==(const Run&, const Run&) = default;
  };
  std::vector<Run> runs;

  [[nodiscard]] EntryId last() const { return runs.empty() ? EntryId() : EntryId{runs.back().last, runs.back().term}; }
  /// The term of the entry at `index`; none if the lineage is not known there.
  [[nodiscard]] std::optional<Term> term_at(LogIndex index) const;
  [[nodiscard]] bool covers(LogIndex index) const { return term_at(index).has_value(); }
  /// The part that ends with the entry `id`. Only `id` if this lineage ends before it, or has another entry there.
  [[nodiscard]] Lineage up_to(EntryId id) const;
  /// Forgets the oldest runs beyond `max_runs`, except for those that timeline() needs.
  void shorten(std::size_t max_runs);
  [[nodiscard]] peer::ClusterTimeline timeline() const;

  friend bool operator==(const Lineage&, const Lineage&) = default;
};

/// Returns the first index that shows that two logs have different histories; none if there is no such index. Both logs
/// are committed up to `committed`. Later entries may differ, but only if their terms do.
/// `terms_rise`: see consensus::CoreFactory::ids_identify_prefix.
[[nodiscard]] LogIndex find_fork(const Lineage& one, const Lineage& other, LogIndex committed, bool terms_rise);

/// The last entry that has the same index and term in both lineages; none if they show no such entry.
[[nodiscard]] EntryId last_common_entry(const Lineage& one, const Lineage& other);

void write_lineage(codec::Writer& writer, const Lineage& lineage);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<Lineage> read_lineage(codec::Reader& reader);

/// Encodes what the log stores about its discarded part. consensus::decode_membership() reads the membership from it.
[[nodiscard]] Buffer encode_log_base(const consensus::Membership& membership, const Lineage& lineage);
/// The lineage in the result of encode_log_base(); empty if an older version has written `base`.
[[nodiscard]] Lineage lineage_in_log_base(ByteView base);

}  // namespace quorate::group
