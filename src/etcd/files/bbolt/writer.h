#pragma once
// Writes a bbolt database sequentially, as buckets with ascending keys.
//
// The file's header holds the root page's number, but the root is written last. So a database is written in two passes:
// the first only computes its Totals, and the second produces the file.
// Invariants:
//   1. Memory holds one page per level of the tree, regardless of the database size.
//   2. Every page is reachable or one of the first three, and the freelist is empty.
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

  /// The complete pages written since the last call.
  [[nodiscard]] std::string take() { return std::exchange(out_, {}); }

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

  [[nodiscard]] bool is_measuring() const { return promised_ == Totals(); }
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
