#pragma once
// The bytes of a saved index: a head, and pages of rows. docs/internals/formats/records.md describes them.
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
#include "codec/reader.h"
#include "codec/writer.h"
#include "etcd/store/index/key_entry.h"

namespace quorate::kv {

struct IndexHead {
  std::int64_t revision = 0;  ///< the pages have the versions up to this one
  std::int64_t removed = 0;   ///< the engine has no record that a compaction at this revision removes
  std::uint64_t rows = 0;
  std::uint32_t pages = 0;
  std::uint32_t checksum = 0;  ///< of the last page
};

[[nodiscard]] Buffer encode_index_head(const IndexHead& head);
/// Nothing if the head is damaged, or has another format.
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
  /// `checksum`: that of the page before, or 0. It becomes that of this page.
  IndexPageReader(ByteView page, std::uint32_t& checksum);
  /// False at the end, or if the page is damaged. The row's key is valid until the next call.
  [[nodiscard]] bool next(IndexRow& row);
  [[nodiscard]] bool is_damaged() const { return !in_.ok(); }

 private:
  codec::Reader in_;
  std::string key_;
};

}  // namespace quorate::kv
