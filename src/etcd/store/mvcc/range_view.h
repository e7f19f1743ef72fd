#pragma once
// A view of the keys and values, with or without uncommitted changes. It selects, sorts and encodes the pairs of a
// Range.
//
// The store has one view for reads and one for the command in progress. Each has its own RecordReader, so reads cannot
// evict the records that the command waits for. Owned by the store, on the loop.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etcd/store/index/key_range.h"
#include "etcd/store/mvcc/mvcc.h"
#include "etcd/store/range_count_cache.h"
#include "etcd/store/records/record_reader.h"
#include "etcd/wire/request.h"

namespace quorate::etcd::store {

/// Visiting this many index keys takes about as long as changing one key, which is one unit of group::Work.
inline constexpr std::uint64_t kKeysPerUnit = 16;
/// Copying or comparing this many bytes counts as one unit of group::Work.
inline constexpr std::uint64_t kBytesPerUnit = 4096;

/// Limits on the keys and bytes that a read may process in one step. The default is unlimited.
struct ReadLimit {
  std::size_t keys = SIZE_MAX;
  std::size_t bytes = SIZE_MAX;
};

/// A key that a Range found, with its record after it was read.
struct Found {
  KeyEntry* entry = nullptr;
  VersionInfo info;
  Buffer record;
};

struct Selection {
  Failure failure = Failure::none;
  bool is_large = false;  ///< the selection exceeds the ReadLimit; the other fields are then invalid
  std::vector<Found> found;
  bool more = false;
  std::int64_t count = 0;
  std::size_t sorted_bytes = 0;  ///< of the records that were read to sort by value
};

/// The bytes that a response with these keys reads: their records, or the keys where the index is enough.
[[nodiscard]] std::size_t bytes_of(const std::vector<Found>& found, bool keys_only);

class View {
 public:
  static constexpr std::size_t kFetchBytes = 2U << 20;  ///< approximate limit on prefetched bytes

  enum class Visibility : std::uint8_t { committed, changes_in_progress };
  View(const Mvcc& mvcc, RecordReader reader, Visibility visibility)
      : mvcc_(mvcc), reader_(std::move(reader)), visibility_(visibility) {}

  [[nodiscard]] std::int64_t revision() const {
    return visibility_ == Visibility::committed ? mvcc_.revision() : mvcc_.newest_revision();
  }
  /// True if the keys at `revision` are the live keys of the index.
  [[nodiscard]] bool is_newest(std::int64_t revision) const { return revision == mvcc_.newest_revision(); }
  /// The caller must wrap calls to the functions below in the reader's begin() and finish().
  [[nodiscard]] RecordReader& reader() { return reader_; }
  /// Reads a record that must exist. False if it is being fetched.
  bool read_value(const Version& at, Buffer& value);
  /// Prefetches the records of the keys from `at` on. Called after a cache miss, when the reader has to wait for the
  /// disk anyway.
  void fetch_records(KeyIndex::Cursor at, const KeyRange& range, std::int64_t revision);

  void select(const wire::RangeRequest& request, const ReadLimit& read_limit, Selection& out);
  /// Reads the records of the selection and encodes its pairs. Returns nullopt if a record is being fetched. The result
  /// is valid until the next call.
  [[nodiscard]] std::optional<wire::RangeFields> read_pairs(const wire::RangeRequest& request, Selection& selection);
  /// The number of keys of an interval that exist at the revision. Returns nullopt if more than `max` keys would have
  /// to be checked.
  [[nodiscard]] std::optional<std::int64_t> count_at(const KeyRange& range, std::int64_t revision,
                                                     std::size_t max) const;
  /// Returns the number of keys in the request's range, for a RangeScan. Returns nullopt if the scan has no use for it,
  /// or if counting would take more than one step.
  [[nodiscard]] std::optional<std::int64_t> count_for_scan(const wire::RangeRequest& request, std::int64_t revision,
                                                           std::size_t max) const {
    const KeyRange range = key_range(request.key, request.range_end);
    return range.single || request.limit <= 0 ? std::nullopt : count_at(range, revision, max);
  }
  [[nodiscard]] RangeCountCache& count_cache() { return count_cache_; }

 private:
  void select_one(const wire::RangeRequest& request, std::int64_t revision, Selection& out) const;
  [[nodiscard]] std::optional<std::int64_t> count_each(const KeyRange& range, std::int64_t revision,
                                                       std::size_t max) const;
  void gather(const KeyRange& range, std::int64_t revision, std::size_t limit, std::vector<Found>& out) const;
  void gather_last(const KeyRange& range, std::size_t limit, std::vector<Found>& out) const;
  void sort_by_value(Selection& selection, bool descend);

  const Mvcc& mvcc_;
  RecordReader reader_;
  const Visibility visibility_;
  RangeCountCache count_cache_;
  std::string key_pairs_;        ///< the encoded pairs of a keys_only reply
  std::vector<ByteView> pairs_;  ///< scratch space for read_pairs(); kept to reuse its memory
};

}  // namespace quorate::etcd::store
