#pragma once
// The format of a saved index: a head in the meta record, and a file with pages of rows. See
// docs/internals/formats/records.md.
//
// Invariants:
//   1. The file is a sequence of runs. A run has the versions of an interval of revisions, sorted by key and then by
//      revision. The first run begins with the oldest revision, and each other one where the last has ended.
//   2. Page checksums are chained, and the head holds the last one. This detects pages that are lost, reordered, or
//      from another save.
// Pure.

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/ids.h"
#include "codec/reader.h"
#include "codec/writer.h"
#include "etcd/store/index/key_entry.h"

namespace quorate::etcd::store {

struct IndexHead {
  std::int64_t revision = 0;  ///< the pages contain the versions up to this revision
  std::int64_t removed = 0;   ///< compaction has finished erasing records from the engine up to this revision
  std::uint64_t rows = 0;
  std::uint64_t size_bytes = 0;         ///< file size
  std::uint32_t checksum = 0;           ///< checksum of the last page
  std::uint8_t file = 0;                ///< 0 or 1; rewrites alternate between two files
  std::int64_t first_run_revision = 0;  ///< `revision` after the first run
  std::uint64_t first_run_rows = 0;
};

/// Each page is prefixed with its length.
using IndexPageSize = std::uint32_t;

/// The seed of the checksum chain, from IndexHead::first_run_revision. Another file thus fails at its first page.
[[nodiscard]] constexpr std::uint32_t first_checksum(std::int64_t revision) {
  return static_cast<std::uint32_t>(revision);
}

[[nodiscard]] std::string index_file_name(GroupId group, std::uint8_t file);

/// Encodes the description of the saved index file, for the store's meta record. Returns an empty buffer for nullopt.
[[nodiscard]] Buffer encode_index_head(const std::optional<IndexHead>& head);
/// The inverse of encode_index_head(). Returns nullopt if `value` is empty or has an unknown format.
[[nodiscard]] std::optional<IndexHead> decode_index_head(ByteView value);

/// The fields of a revision's record that the index needs.
struct IndexRow {
  ByteView key;
  VersionInfo info;
  std::int64_t lease = 0;
};

class IndexPageWriter {
 public:
  /// Appends a row to the page. Its key must stay valid until the next add().
  void add(const IndexRow& row);
  [[nodiscard]] std::size_t size_bytes() const { return out_.size(); }
  [[nodiscard]] std::uint64_t rows() const { return rows_; }
  /// Returns the page, and updates the row count, size and checksum in `head`.
  [[nodiscard]] Buffer finish(IndexHead& head);

 private:
  codec::Writer out_;
  ByteView last_key_;
  std::uint64_t rows_ = 0;
};

class IndexPageReader {
 public:
  /// Reads `page`, given without its length prefix. On entry, `checksum` must be the previous page's checksum, or
  /// first_checksum() for the first page. On return it is this page's.
  IndexPageReader(ByteView page, std::uint32_t& checksum);
  /// False at the end, or if the page is damaged. The row's key is valid until the next call.
  [[nodiscard]] bool next(IndexRow& row);
  [[nodiscard]] bool is_damaged() const { return !in_.ok(); }

 private:
  codec::Reader in_;
  std::string key_;
};

}  // namespace quorate::etcd::store
