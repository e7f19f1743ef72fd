#pragma once
// The recent starts of a data directory, and how far its log got in each. A peer reports the starts that it has seen.
// If one of them is missing here, or got further than it did here, then the disk was rolled back.
//
// Invariants:
// 1. A start is durable here before any peer sees it, and a position is durable in the log before any peer sees it.
// 2. Restarts do not change a verdict. Only a finished repair does, or so many starts with writes that the list
//    no longer reaches back.
// A value. See docs/internals/design/recovery.md#rollbacks-and-forks.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "codec/reader.h"
#include "codec/writer.h"
#include "net/peer/process_instance.h"

namespace quorate::peer {

/// How far a disk has got.
struct DiskProgress {
  std::uint64_t position = 0;  ///< wal::Log::durable_position(); 0 until this start has written
  std::uint64_t repairs = 0;   ///< rises whenever a rollback of the disk has been repaired

  friend bool operator==(const DiskProgress&, const DiskProgress&) = default;
};

/// One start of a peer's disk, as a node has seen it.
struct SeenStart {
  Incarnation incarnation;
  std::uint64_t start = 0;  ///< ProcessInstance::start
  DiskProgress progress{};

  friend bool operator==(const SeenStart&, const SeenStart&) = default;
};

inline constexpr std::size_t kMaxSeenStarts = 4;  ///< for each peer

void write_seen_starts(codec::Writer& writer, std::span<const SeenStart> starts);
/// Reads at most kMaxSeenStarts. The caller checks `reader`.
[[nodiscard]] std::vector<SeenStart> read_seen_starts(codec::Reader& reader);

class DiskAncestry {
 public:
  static constexpr std::size_t kMaxStarts = 128;

  /// Adds a start. `log_end` is the position at which recovery found the end of the log; none if damage hides it.
  void add_start(const ProcessInstance& instance, std::optional<std::uint64_t> log_end);
  /// Notes that the present start has made the log durable up to `position`.
  void note_written(std::uint64_t position);
  [[nodiscard]] DiskProgress progress() const { return {starts_.empty() ? 0 : starts_.back().end, repairs_}; }

  /// True if `seen` is a state that this disk has never had.
  [[nodiscard]] bool has_lost(const SeenStart& seen) const;
  /// True if `seen` proves a rollback that has not been repaired.
  [[nodiscard]] bool lacks(const SeenStart& seen) const { return seen.progress.repairs >= repairs_ && has_lost(seen); }
  /// Notes the proof of a rollback, so that finish_repair() also retires the evidence of other peers.
  void begin_repair(const SeenStart& seen);
  void finish_repair() { ++repairs_; }
  /// Notes that the node served before it learned of the rollback that is being repaired.
  void note_served_unaware() { unaware_below_ = repairs_ + 1; }
  /// True if the lost start `seen` predates such a rollback, so that its prover may have forked.
  [[nodiscard]] bool has_served_without(const SeenStart& seen) const { return seen.progress.repairs < unaware_below_; }

  void write(codec::Writer& writer) const;
  [[nodiscard]] static DiskAncestry read(codec::Reader& reader);

 private:
  struct Start {
    Incarnation incarnation;
    std::uint64_t start = 0;
    std::uint64_t end = 0;  ///< the log's position when the start ended; for the last start, its progress so far
    bool has_written = false;
  };

  std::vector<Start> starts_;  ///< oldest first
  std::uint64_t repairs_ = 0;
  std::uint64_t unaware_below_ = 0;
};

}  // namespace quorate::peer
