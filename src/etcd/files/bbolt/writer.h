#pragma once
// Writes a bbolt database sequentially, as buckets with ascending keys.
//
// The file's header holds the root page's number, but the root is written last. So a database is written in two passes:
// the first only computes its Totals, and the second produces the file. The first pass may leave out the items
// of a large bucket, if both passes fill that bucket up to max_pages() with free pages.
// Invariants:
//   1. Memory holds one page per level of the tree, regardless of the database size.
//   2. The file has no freelist. Its free pages are zeros.
//   3. Every branch page has at least two children, which bbolt requires for deletions.
//   4. The same input gives the same bytes.
// A value type, owned by one function or object.

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "etcd/files/bbolt/format.h"

namespace quorate::etcd::bbolt {

/// Values in the file's header that are known only at the end.
struct Totals {
  PageId root = 0;
  PageId pages = 0;
  friend bool operator==(const Totals&, const Totals&) = default;
  [[nodiscard]] std::uint64_t bytes() const { return pages * kPageBytes; }
};

class Writer {
 public:
  /// A database is written in two passes. Omit `totals` in the first; in the second, pass the first one's finish().
  explicit Writer(Totals totals = {});

  /// Starts a bucket. Buckets may be written in any order, each once. Keys must be ascending within a bucket.
  void begin_bucket(ByteView name);
  void add(ByteView key, ByteView value);
  void end_bucket();
  Totals finish();

  /// The most pages that a bucket can take. `item_bytes` is the sum of its keys and values. No key may be longer than
  /// 64 bytes.
  [[nodiscard]] static std::uint64_t max_pages(std::uint64_t items, std::uint64_t item_bytes);
  /// Between two buckets.
  void add_free_pages(std::uint64_t count);
  [[nodiscard]] PageId next_page() const { return next_page_; }
  [[nodiscard]] bool is_measuring() const { return promised_ == Totals(); }

  /// The complete pages written since the last call.
  [[nodiscard]] std::string take() { return std::exchange(out_, {}); }
  [[nodiscard]] std::size_t untaken_bytes() const { return out_.size(); }

 private:
  /// One entry of a page that is not written yet. Each level of the B+tree has one such page.
  struct Element {
    std::string key;
    std::string value;  ///< only in a leaf page, and only in the second pass
    std::size_t value_bytes = 0;
    PageId child = 0;  ///< only in a branch page
    std::uint32_t flags = 0;
  };
  struct Level {
    std::vector<Element> elements;
    std::size_t bytes = kPageHeaderBytes;
  };

  void write_head(Totals totals);
  void add_element(std::size_t level, Element element);
  [[nodiscard]] PageId write_page(std::size_t level, std::size_t elements);
  void encode_page(std::size_t level, std::size_t elements, PageId id, std::size_t pages);
  [[nodiscard]] PageId end_tree();
  void pad();

  std::string out_;
  PageId next_page_ = kFirstDataPage;
  std::vector<Level> levels_;              ///< the page being filled at each tree level; [0] is the leaf level
  std::map<std::string, PageId> buckets_;  ///< finished buckets and their root pages
  std::string name_;
  std::string last_key_;
  Totals promised_;
  bool is_in_bucket_ = false;
};

}  // namespace quorate::etcd::bbolt
