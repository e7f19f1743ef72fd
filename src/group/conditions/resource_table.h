#pragma once
// The table that decides about full resources: a pure function of the resource, its pressure and the kind of write.
// disk_reserve.h measures the pressure, and write_admission.h says whose pressure counts and keeps the rations.
//
// Invariants:
// 1. Without pressure, everything is admitted.
// 2. More pressure never gives a milder verdict.

#include <cstdint>
#include <expected>
#include <string_view>

namespace quorate::group {

/// The resources that stored data needs.
enum class Resource : std::uint8_t { disk, inodes, memory };

/// The numbers are sent between nodes and must not change. Only a disk passes `exhausted`.
enum class Pressure : std::uint8_t { none = 0, almost_full = 1, full = 2, exhausted = 3, critical = 4, depleted = 5 };

/// The reason for a verdict.
struct Shortage {
  Resource resource = Resource::disk;
  Pressure pressure = Pressure::none;
  friend bool operator==(const Shortage&, const Shortage&) = default;
};

enum class WriteKind : std::uint8_t {
  // ---- writes of clients
  growth,             ///< adds data
  admitted_growth,    ///< the same when it is forwarded or retried: it has had its ration
  rewrite,            ///< needs its space only until the engine has compacted
  essential_rewrite,  ///< a rewrite that ends a transaction or frees space
  // ---- data from a leader. It is "needed" if the other members have no quorum without this one.
  replication,  ///< a message with entries, or with a chunk of a snapshot
  needed_replication,
  snapshot,  ///< the chunks so far, which are stored beside the old state
  needed_snapshot,
};

/// In ascending order of severity.
enum class Verdict : std::uint8_t { admit, ration, refuse };

struct Decision {
  Verdict verdict = Verdict::admit;
  Shortage reason{};  ///< not set for `admit`
  friend bool operator==(const Decision&, const Decision&) = default;
};

/// A decision after the ration was applied.
using Admitted = std::expected<void, Shortage>;

[[nodiscard]] Decision decide(Shortage shortage, WriteKind kind);

/// The more severe of the two; `first` if they are equal in that.
[[nodiscard]] inline Decision stricter(Decision first, Decision second) {
  return second.verdict > first.verdict ? second : first;
}

/// Completes "its ..." or "the ...", for example with "disk is full".
[[nodiscard]] std::string_view shortage_text(Resource resource);

}  // namespace quorate::group
