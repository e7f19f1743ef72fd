#pragma once
// A record store that moves records to another space (16-byte key prefix) without copying them. It wraps a base store.
//
// The records of groups with id >= 2^32 are stored under an allocated *base prefix* instead of their own prefix. A
// mapping table has one row per interval of a space, which gives the interval's base prefix. A move changes only rows.
// The records of other groups pass through unchanged. Layout: docs/internals/formats/ranges.md.
//
// Invariants: those of env/record_store.h, and
//   1. Rows do not overlap, and each lies in one space. A key without a row has no record.
//   2. An interval under a base prefix belongs to at most one row, and is never reused after that row is removed. So a
//      space that regains an interval does not see the records that were moved out of it.
//   3. A row is written in the same batch as the change that needs it.
// A scan or erasure must not cross group 2^32, and a selection must be within one space. Owned by the node, on its
// loop.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "env/record_store.h"

namespace quorate::env {

class RemappingStore final : public RecordStore {
 public:
  explicit RemappingStore(RecordStore& base) : base_(base) {}

  /// Loads the mapping table. Blocking; call it first.
  [[nodiscard]] Status open();
  /// Returns, in ascending order, the groups with id >= 2^32 that have a row in the mapping table: records were written
  /// to them, and their spaces have not been erased entirely.
  [[nodiscard]] std::vector<GroupId> groups() const;

  [[nodiscard]] Lookup get(ByteView key, Callback<> ready) override;
  void prefetch(std::vector<std::string> keys) override;
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView key) override;
  [[nodiscard]] std::unique_ptr<RecordCursor> scan(ByteView from, ByteView to) override;
  [[nodiscard]] std::unique_ptr<RecordCursor> select(Selection selection) override;
  void read_async(std::vector<Buffer> keys, Callback<Result<RecordValues>> done) override;
  [[nodiscard]] Status write(RecordBatch batch) override;

  void read_page_async(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<RecordPage>> done) override {
    base_.read_page_async(std::move(cursor), max_bytes, done);
  }
  void read_page_for_client(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                            Callback<Result<RecordPage>> done) override {
    base_.read_page_for_client(std::move(cursor), max_bytes, done);
  }
  void read_page_in_background(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                               Callback<Result<RecordPage>> done) override {
    base_.read_page_in_background(std::move(cursor), max_bytes, done);
  }
  void set_headroom(const Headroom& headroom) override { base_.set_headroom(headroom); }
  void flush(Callback<Status> done) override { base_.flush(done); }
  void verify(Callback<Status> done) override { base_.verify(done); }
  void reclaim_space(FreeSpace free) override { base_.reclaim_space(free); }
  void defragment(std::function<void(const Status&)> done) override { base_.defragment(std::move(done)); }
  void drain(Callback<> done) override { base_.drain(done); }
  [[nodiscard]] bool stalled() const override { return base_.stalled(); }
  [[nodiscard]] bool is_saturated() const override { return base_.is_saturated(); }
  [[nodiscard]] bool accepts_small_writes() const override { return base_.accepts_small_writes(); }
  [[nodiscard]] std::uint64_t size_bytes() const override { return base_.size_bytes(); }

 private:
  struct Row {
    std::string to;           ///< exclusive end: a key of the same space, or the prefix of the next space
    std::string base_prefix;  ///< the 16-byte prefix of the records in the base store
  };
  /// The mapping table. Each row is keyed by the first key of its interval.
  using Table = std::map<std::string, Row, std::less<>>;
  /// The part of a Table row's key interval that overlaps a requested key interval.
  struct Extent {
    std::string from;
    Row row;
    [[nodiscard]] Selection::Interval in_base() const;
  };
  class Writer;
  class Cursor;

  /// Returns the mapping table row whose interval contains `key`, or null if there is none.
  [[nodiscard]] const Row* row_of(ByteView key) const;
  /// The extents that overlap [from, to), in ascending order.
  [[nodiscard]] std::vector<Extent> extents_of(ByteView from, ByteView to) const;

  RecordStore& base_;
  Table table_;
  std::string last_base_prefix_;  ///< the prefix that was allocated last
};

}  // namespace quorate::env
