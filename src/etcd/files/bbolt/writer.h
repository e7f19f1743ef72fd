#pragma once
// Writes a bbolt database sequentially: buckets with keys in rising order.
//
// The beginning of the file has the root page's number, but the root is written last. So a database is written twice:
// the first time to compute its Totals (the bytes are discarded), the second time to keep it.
// Invariants: 1. memory holds one page per level of the tree, for any size of the database.
//             2. every page is reachable or one of the first three, and the freelist is empty.
//             3. every branch page has at least two children: bbolt needs this when it deletes.
//             4. equal input gives equal bytes.
// A value type, owned by one function or object.

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "etcd/files/bbolt/format.h"

namespace quorate::etcd::bbolt {

/// Values of the file's beginning that are known only at the end.
struct Totals {
  PageId root = 0;
  PageId pages = 0;
  friend bool operator==(const Totals&, const Totals&) = default;
  [[nodiscard]] std::uint64_t bytes() const { return pages * kPageBytes; }
};

class Writer {
 public:
  /// `totals`: the result of finish() in the first run; empty in the first run itself.
  explicit Writer(Totals totals = {});

  /// Buckets come in any order, each once; keys must rise within a bucket.
  void begin_bucket(ByteView name);
  void add(ByteView key, ByteView value);
  void end_bucket();
  Totals finish();

  /// The complete pages written since the last call.
  [[nodiscard]] std::string take() { return std::exchange(out_, {}); }

 private:
  /// One element of the page that a level is filling.
  struct Element {
    std::string key;
    std::string value;  ///< only in a leaf page
    PageId child = 0;   ///< only in a branch page
    std::uint32_t flags = 0;
  };
  struct Level {
    std::vector<Element> elements;
    std::size_t bytes = kPageHeaderBytes;
  };

  void write_head(Totals totals);
  void add_element(std::size_t level, Element element);
  [[nodiscard]] PageId write_page(std::size_t level, std::size_t elements);
  [[nodiscard]] PageId end_tree();
  void pad();

  std::string out_;
  PageId next_page_ = kFirstDataPage;
  std::vector<Level> levels_;              ///< [0] is the leaf
  std::map<std::string, PageId> buckets_;  ///< finished buckets and their root pages
  std::string name_;
  std::string last_key_;
  Totals promised_;
  bool is_in_bucket_ = false;
};

}  // namespace quorate::etcd::bbolt
