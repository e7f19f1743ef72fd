#pragma once
// Reads an untrusted bbolt database, in the order of its buckets and keys.
//
// Invariants:
//   1. The walk terminates for any input: it reads no more pages than the database claims to have, the tree has at most
//      kMaxDepth levels, and keys must be ascending. The items together are no larger than the file.
//   2. Memory holds one page per level, each at most kMaxItemPageBytes.
//   3. Unknown content is an error and is never skipped. Nested buckets are rejected, since etcd has none.
// A value type, owned by one function; the source must outlive it.

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "etcd/files/bbolt/format.h"

namespace quorate::etcd::bbolt {

inline constexpr int kMaxDepth = 32;
inline constexpr std::uint64_t kMaxBranchPageBytes = 1U << 20;
/// Maximum size of a leaf page, including its overflow pages.
inline constexpr std::uint64_t kMaxItemPageBytes = 64U << 20;

/// Provides random access to the bytes of the database file.
class Source {
 public:
  virtual ~Source() = default;
  [[nodiscard]] virtual std::uint64_t size_bytes() const = 0;
  /// Reads exactly `size` bytes from `offset`; both are inside the file.
  [[nodiscard]] virtual Result<std::string> read(std::uint64_t offset, std::size_t size) = 0;
};

/// Receives the buckets and items. The first error ends the walk.
class Visitor {
 public:
  virtual ~Visitor() = default;
  [[nodiscard]] virtual Status on_bucket(ByteView name) = 0;
  [[nodiscard]] virtual Status on_item(ByteView key, ByteView value) = 0;
};

class Reader {
 public:
  [[nodiscard]] static Result<Reader> open(Source& source);

  [[nodiscard]] Status walk(Visitor& visitor);

 private:
  struct Meta {
    std::uint32_t page_bytes = 0;
    PageId root = 0;
    PageId pages = 0;
    std::uint64_t transaction = 0;
  };
  struct Page {
    std::string bytes;
    std::uint16_t flags = 0;
    std::uint16_t count = 0;
  };

  Reader(Source& source, const Meta& meta) : source_(&source), meta_(meta) {}

  [[nodiscard]] static bool decode_meta(ByteView page, Meta& out);
  [[nodiscard]] Result<Page> read_page(PageId id);
  [[nodiscard]] Status walk_page(PageId id, int depth, bool is_root_tree, Visitor& visitor);
  [[nodiscard]] Status walk_elements(const Page& page, int depth, bool is_root_tree, Visitor& visitor);
  [[nodiscard]] Status walk_bucket(ByteView name, ByteView bucket, int depth, Visitor& visitor);

  Source* source_;
  Meta meta_;
  std::uint64_t pages_read_ = 0;
  bool has_last_key_ = false;  ///< a key of the current tree has been read into last_key_
  std::string last_key_;
};

}  // namespace quorate::etcd::bbolt
