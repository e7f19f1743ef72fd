#pragma once
// A part is the snapshot of one service in one backup: its records in key order, stored in chunks.
//
// Invariant: a writer or reader has one chunk in memory, apart from those that the store reads ahead.
// Blocking. Format: docs/internals/formats/backup.md.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "node/archive/messages.h"
#include "node/archive/object_store.h"

namespace quorate::archive {

struct Part {
  struct Split {
    std::string key{};
    bool is_manual = false;
  };

  std::string backup{};  ///< the backup's id
  std::string service{};
  std::string timeline{};
  std::int64_t time_ms = 0;  ///< it has no later write
  LogPoint position{};       ///< none if the service has no single log
  std::int64_t version = 0;  ///< the revision, zxid or timestamp
  std::uint64_t chunks = 0;
  std::uint64_t bytes = 0;  ///< before compression
  std::uint32_t digest = 0;
  bool is_continuous = false;  ///< an archiver took it
  bool lacks_quorum = false;   ///< it may lack writes from long before `time_ms`
  std::string parent{};        ///< if set, it has only the changes since this backup's part, which is full
  std::vector<Split> splits{};
  std::int64_t promised_from_ms = 0;  ///< its series should have reached back this far when it was taken; 0: unknown

  [[nodiscard]] bool has_log() const { return !position.index.is_none(); }
  [[nodiscard]] bool has_archived_log() const { return has_log() && is_continuous; }
  /// See retention.h.
  [[nodiscard]] bool is_in_series_of(const Part& other) const {
    return timeline == other.timeline && service == other.service && is_continuous == other.is_continuous;
  }
};

/// Adds a record to a running Part::digest.
[[nodiscard]] std::uint32_t add_to_digest(std::uint32_t digest, ByteView key, ByteView value);

/// Assign an earlier copy to take back what was added since.
class PartWriter {
 public:
  PartWriter(ObjectStore& store, Part empty) : part(std::move(empty)), store_(&store) {}
  [[nodiscard]] Status add(ByteView key, ByteView value);
  /// Stores the buffered records, if they have at least `min_bytes`.
  [[nodiscard]] Status flush(std::size_t min_bytes = 1);

  Part part;

 private:
  ObjectStore* store_;
  codec::Writer chunk_;
};

class PartReader {
 public:
  PartReader(ObjectStore& store, const Part& part) : store_(store), part_(part) {}
  PartReader(const PartReader&) = delete;
  /// Moves to the first or next record. After the last one, checks the digest.
  [[nodiscard]] Status next();

  bool has_record = false;
  ByteView key;
  ByteView value;

 private:
  ObjectStore& store_;
  const Part& part_;
  std::uint64_t next_chunk_ = 0;
  ObjectStore::NextObject read_chunk_;
  std::string chunk_;
  codec::Reader rest_{ByteView()};
  std::uint32_t digest_ = 0;
};

}  // namespace quorate::archive
