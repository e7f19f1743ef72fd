#pragma once
// A record store that can move records to another space without copying them, on top of one that cannot.
//
// The records of groups from 2^32 on are not stored under their own 16-byte prefix, but under that of a *place*. A
// table has one row for each interval of a space: it says which place has those records. A move only changes rows. The
// records of other groups pass through. Layout: docs/internals/formats/ranges.md.
//
// Invariants: those of env/record_store.h, and
//   1. Rows do not overlap, and each lies in one space. A key without a row has no record.
//   2. An interval of a place belongs to at most one row. Once no row has it, it is never used again. So a space that
//      gets keys back does not see the records that it gave away.
//   3. A row is written in the batch that needs it.
// No scan or erasure may reach across group 2^32, and a selection lies in one space. Owned by the node, on its loop.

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

  /// Reads the table, and no other record. Blocking; call it first.
  [[nodiscard]] Status open();
  /// The groups from 2^32 on that have got records, unless all their spaces were erased as a whole. Ascending.
  [[nodiscard]] std::vector<GroupId> groups() const;

  [[nodiscard]] Lookup get(ByteView key, Callback<> ready) override;
  void prefetch(std::vector<std::string> keys) override;
  [[nodiscard]] Result<std::optional<Buffer>> get_blocking(ByteView key) override;
  [[nodiscard]] std::unique_ptr<RecordCursor> scan(ByteView from, ByteView to) override;
  [[nodiscard]] std::unique_ptr<RecordCursor> select(Selection selection) override;
  void read_async(std::vector<Buffer> keys, Callback<Result<RecordPage>> done) override;
  [[nodiscard]] Status write(RecordBatch batch) override;

  void read_page_async(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                       Callback<Result<RecordPage>> done) override {
    base_.read_page_async(std::move(cursor), max_bytes, done);
  }
  void read_page_for_client(std::shared_ptr<RecordCursor> cursor, std::size_t max_bytes,
                            Callback<Result<RecordPage>> done) override {
    base_.read_page_for_client(std::move(cursor), max_bytes, done);
  }
  void flush(Callback<Status> done) override { base_.flush(done); }
  void verify(Callback<Status> done) override { base_.verify(done); }
  void drain(Callback<> done) override { base_.drain(done); }
  [[nodiscard]] bool stalled() const override { return base_.stalled(); }
  [[nodiscard]] std::uint64_t size_bytes() const override { return base_.size_bytes(); }

 private:
  struct Row {
    std::string to;     ///< a key of the same space, or the prefix of the next space
    std::string base_prefix;  ///< its 16-byte prefix
  };
  /// By the first key of the interval.
  using Table = std::map<std::string, Row, std::less<>>;
  /// The part of a row that lies in some interval.
  struct Extent {
    std::string from;
    Row row;
    [[nodiscard]] Selection::Interval in_base() const;
  };
  class Writer;
  class Cursor;

  /// Null if the key has no row.
  [[nodiscard]] const Row* row_of(ByteView key) const;
  /// Ascending.
  [[nodiscard]] std::vector<Extent> extents_of(ByteView from, ByteView to) const;

  RecordStore& base_;
  Table table_;
  std::string last_base_prefix_;  ///< the prefix that was allocated last
};

}  // namespace quorate::env
