#pragma once
// The committed entries of etcd's log that the standby may still need, in segment files.
//
// Invariants:
//   1. The entries are consecutive, and all up to last_index() are durable.
//   2. Each process writes to new segments only, so a torn write is always at the end of a segment.
// The calls block. Owned by the learner. See docs/internals/formats/standby.md for the format.

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "env/files.h"
#include "etcd/follow/raft_message.h"

namespace quorate::etcd::follow {

struct SpoolOptions {
  std::uint64_t segment_bytes = 16U << 20;
  /// The spool leaves this much of the disk free, because etcd may use the same disk.
  std::uint64_t reserve_bytes = 1U << 30;
  /// The limits of one read(). A batch must fit into one request to the standby.
  std::size_t batch_entries = 1000;
  std::size_t batch_bytes = 256U << 10;
};

class Spool {
 public:
  /// Opens the spool in the folder `spool` of `files`, and creates the folder if necessary. `files` must outlive it.
  [[nodiscard]] static Result<Spool> open(env::FileSystem& files, SpoolOptions options);

  /// The index before the first entry; 0 until the first append().
  [[nodiscard]] std::uint64_t base_index() const { return segments_.empty() ? 0 : *segments_.begin() - 1; }
  [[nodiscard]] std::uint64_t last_index() const { return last_index_; }
  [[nodiscard]] bool has_space() const;

  /// Appends `entries`, which follow the index `previous`, and syncs. The first call chooses where the spool begins.
  /// After a failure the spool must be opened again.
  [[nodiscard]] Status append(std::uint64_t previous, std::span<const EtcdEntry> entries);
  /// Returns the entries after index `after`, up to the limits of a batch but at least one if there is any. Fails with
  /// `corrupt` if the next entry was released or is damaged.
  [[nodiscard]] Result<std::vector<EtcdEntry>> read(std::uint64_t after);
  /// Deletes the segments that have no entry after `index`.
  [[nodiscard]] Status release(std::uint64_t index);

 private:
  /// A position in a segment.
  struct Cursor {
    std::unique_ptr<env::File> file;
    std::uint64_t offset = 0;
    std::uint64_t previous = 0;  ///< the index of the entry before `offset`

    /// Reads the next entry; nullopt at the end of the valid entries.
    [[nodiscard]] Result<std::optional<EtcdEntry>> next();
  };

  Spool(env::FileSystem& files, SpoolOptions options) : files_(&files), options_(options) {}
  [[nodiscard]] Result<Cursor> open_segment(std::uint64_t first, env::OpenMode mode);
  [[nodiscard]] Status begin_segment(std::uint64_t first);

  env::FileSystem* files_;
  SpoolOptions options_;
  std::set<std::uint64_t> segments_;  ///< the first index of each
  std::uint64_t last_index_ = 0;
  Cursor writer_;
  Cursor reader_;
};

}  // namespace quorate::etcd::follow
