#pragma once
// The bytes of a saved index: a head in the meta record, and a file with pages of rows.
// docs/internals/formats/records.md describes them.
//
// Invariants:
//   1. Rows are in the order of keys, and those of one key in the order of revisions.
//   2. A page's checksum continues that of the page before it, and the head has the last one. So pages cannot be lost,
//      exchanged, or mixed with those of another save.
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
  std::int64_t revision = 0;  ///< the pages have the versions up to this one
  std::int64_t removed = 0;   ///< the engine has no record that a compaction at this revision removes
  std::uint64_t rows = 0;
  std::uint64_t size_bytes = 0;  ///< of the file
  std::uint32_t checksum = 0;    ///< of the last page
  std::uint8_t file = 0;         ///< 0 or 1: saves use two files in turn
};

/// Each page begins with the size of its rest.
using IndexPageSize = std::uint32_t;

/// The first page continues this checksum. So the file of another revision is refused at once.
[[nodiscard]] constexpr std::uint32_t first_checksum(std::int64_t revision) {
  return static_cast<std::uint32_t>(revision);
}

[[nodiscard]] std::string index_file_name(GroupId group, std::uint8_t file);

/// Empty if there is no head.
[[nodiscard]] Buffer encode_index_head(const std::optional<IndexHead>& head);
/// Nothing if `value` is empty, or has another format.
[[nodiscard]] std::optional<IndexHead> decode_index_head(ByteView value);

/// The fields of a revision's record that the index needs.
struct IndexRow {
  ByteView key;
  VersionInfo info;
  std::int64_t lease = 0;
};

class IndexPageWriter {
 public:
  /// The row's key must stay valid until the next call.
  void add(const IndexRow& row);
  [[nodiscard]] std::size_t size_bytes() const { return out_.size(); }
  /// Returns the page, and counts it in `head`.
  [[nodiscard]] Buffer finish(IndexHead& head);

 private:
  codec::Writer out_;
  ByteView last_key_;
  std::uint64_t rows_ = 0;
};

class IndexPageReader {
 public:
  /// `page` is without its size. `checksum`: that of the page before, or first_checksum(). It becomes that of this
  /// page.
  IndexPageReader(ByteView page, std::uint32_t& checksum);
  /// False at the end, or if the page is damaged. The row's key is valid until the next call.
  [[nodiscard]] bool next(IndexRow& row);
  [[nodiscard]] bool is_damaged() const { return !in_.ok(); }

 private:
  codec::Reader in_;
  std::string key_;
};

}  // namespace quorate::etcd::store
