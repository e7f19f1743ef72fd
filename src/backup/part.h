#pragma once
// A part is the snapshot of one service in one backup: its records in key order, stored in chunks.
//
// Invariant: a writer or reader has one chunk in memory, apart from those that the store reads ahead.
// Blocking. Format: docs/internals/formats/backup.md.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "backup/messages.h"
#include "backup/object_store.h"

namespace quorate::backup {

struct Part {
  struct Split {
    std::string key{};
    bool is_manual = false;
  };

  std::string backup{};  ///< the backup's id
  std::string service{};
  std::string timeline{};
  /// The part has no write that is later than this time.
  std::int64_t time_ms = 0;
  LogPoint position{};       ///< none if the service has no single log
  std::int64_t version = 0;  ///< the revision, zxid or timestamp
  std::uint64_t chunks = 0;
  std::uint64_t bytes = 0;  ///< before compression
  std::uint32_t digest = 0;
  /// True if an archiver took the part.
  bool is_continuous = false;
  /// True if the part was read without a quorum. It may then lack writes from long before `time_ms`.
  bool lacks_quorum = false;
  /// The id of a full backup. If it is set, this part has only the changes since that backup.
  std::string parent{};
  std::vector<Split> splits{};
  /// When the part was taken, its series should have reached back to this time. 0 if that is unknown.
  std::int64_t promised_from_ms = 0;

  [[nodiscard]] bool has_log() const { return !position.index.is_none(); }
  /// True for a key space that was read at one timestamp. A raw key space has neither a log nor a timestamp.
  [[nodiscard]] bool has_timestamp() const { return !has_log() && version != 0; }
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
  /// Moves to the first or next record. Checks the order of the keys, the size, and at the end the digest.
  [[nodiscard]] Status next();

  bool has_record = false;
  ByteView key;
  ByteView value;

 private:
  [[nodiscard]] Status read_chunk();
  [[nodiscard]] std::unexpected<Error> damaged(const std::string& what) const;

  ObjectStore& store_;
  const Part& part_;
  std::uint64_t next_chunk_ = 0;
  ObjectStore::NextObject read_chunk_;
  std::string chunk_;
  codec::Reader rest_{ByteView()};
  std::string previous_key_;
  std::uint64_t bytes_ = 0;
  std::uint32_t digest_ = 0;
};

}  // namespace quorate::backup
