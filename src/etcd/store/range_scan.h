#pragma once
// A response that is too large to build in one step, such as that of a large Range. It is built chunk by chunk, at one
// revision.
//
// Invariants:
//   1. The concatenated chunks equal the response that a single step would build. Their total size is known before the
//      first chunk.
//   2. Each call does a bounded amount of work.
//   3. No values are in memory between two chunks. While a scan sorts by value, it holds all of them.
//   4. While the scan exists, the store removes nothing that its revision needs.
// Created by the store, owned by the sender of the response, on the loop.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/record_store.h"
#include "etcd/store/index/key_index.h"
#include "etcd/store/range_count_cache.h"
#include "etcd/store/records/recent_records.h"
#include "etcd/store/records/record.h"
#include "etcd/store/store.h"
#include "etcd/wire/request.h"
#include "group/state_machine/state_machine.h"
#include "group/state_machine/streamed_reply.h"

namespace quorate::etcd::store {

class IncrementalScan : public group::StreamedReply {
 public:
  /// Finds and sorts the keys, and computes the response size. This may take several calls, and must finish before the
  /// response is read.
  [[nodiscard]] virtual group::WorkStatus prepare(group::Work& work, Callback<> ready) = 0;
  [[nodiscard]] virtual std::int64_t revision() const = 0;
  /// Valid when prepare() is done. After a failure there is no response to read.
  [[nodiscard]] virtual Failure failure() const { return Failure::none; }
};

[[nodiscard]] bool has_filters(const wire::RangeRequest& request);
/// True if the key passes the request's revision filters. Shared by small and large responses.
[[nodiscard]] bool passes_filters(const wire::RangeRequest& request, const VersionInfo& info);
/// True if the request's limit selects the first keys in ascending key order, so the remaining keys need not be
/// collected.
[[nodiscard]] bool is_in_key_order(const wire::RangeRequest& request);
/// The index has the lease of only the latest version. A keys_only response needs the record of any other.
[[nodiscard]] inline bool has_lease_in_index(const KeyEntry& entry, const VersionInfo& info) {
  return info.at.revision() == entry.latest().revision();
}
/// Builds the KeyValue for a keys_only response. It has the lease, as in etcd before 3.7 (etcd issue 22209).
[[nodiscard]] inline wire::KeyValue key_only(const KeyEntry& entry, const VersionInfo& info, std::int64_t lease) {
  return {.key = entry.key(),
          .create_revision = info.create_revision,
          .mod_revision = info.at.main,
          .version = info.version,
          .lease = lease};
}
[[nodiscard]] std::int64_t sort_number(std::int32_t target, const VersionInfo& info);

class RangeScan final : public IncrementalScan, public std::enable_shared_from_this<RangeScan> {
 public:
  static constexpr std::uint64_t kEmptyBytes = 2560;  ///< this object, and the first block of each deque
  static constexpr std::uint64_t kBytesOfKey = 17;    ///< an Item in a deque; twice as much during a sort

  /// The parts of the store that a scan reads.
  struct Source {
    const KeyIndex& index;
    const RecentRecords& recent;
    env::RecordStore& records;
    const RecordKeys& keys;
  };

  /// The request must be valid and its revision readable. `count`: the number of keys in its range, if that is known.
  RangeScan(Source source, RangeCountCache& count_cache, Buffer request, std::int64_t revision,
            std::optional<std::int64_t> count);

  [[nodiscard]] group::WorkStatus prepare(group::Work& work, Callback<> ready) override;
  [[nodiscard]] std::uint64_t size_bytes() const override { return size_bytes_; }
  /// The memory for the chosen keys, and for the values to sort by. It grows during prepare().
  [[nodiscard]] std::uint64_t held_bytes() const override;
  [[nodiscard]] group::WorkStatus read(Buffer& chunk, Callback<> ready) override;
  [[nodiscard]] bool is_lost() const override { return is_lost_; }
  [[nodiscard]] std::int64_t revision() const override { return revision_; }

  /// Invalidates the scan, because the store's keys were replaced or the store is being destroyed.
  void lose();
  /// Drops the pending callback, so that a read in progress does not call into a destroyed owner.
  void abandon() { waiting_ = {}; }

 private:
  enum class Stage : std::uint8_t { choose, sort_runs, merge_runs, find_leases, measure, prepared };
  struct Item {
    const KeyEntry* entry = nullptr;
    /// The sort key; when sorting by value, the index in values_. After Stage::find_leases, the lease.
    std::int64_t number = 0;
  };
  /// Records of consecutive items that are being read.
  struct Batch {
    std::size_t begin = 0;
    std::size_t end = 0;
    std::vector<Buffer> records;
    std::vector<std::pair<Revision, std::size_t>> missing;  ///< each revision with its index in the batch
    bool is_fetching = false;
  };

  /// These three stages return false if the work budget runs out before they finish.
  [[nodiscard]] bool choose(group::Work& work);
  [[nodiscard]] bool merge_runs(group::Work& work);
  [[nodiscard]] bool measure(group::Work& work);
  [[nodiscard]] group::WorkStatus sort_runs(group::Work& work, Callback<> ready);
  [[nodiscard]] group::WorkStatus find_leases(group::Work& work, Callback<> ready);
  [[nodiscard]] bool comes_before(const Item& a, const Item& b) const;
  [[nodiscard]] std::size_t shown_index(std::size_t i) const;
  [[nodiscard]] const KeyEntry& shown(std::size_t i) const { return *items_[shown_index(i)].entry; }
  [[nodiscard]] wire::KeyValue shown_key(std::size_t i) const;
  [[nodiscard]] VersionInfo info_of(const KeyEntry& entry) const;
  [[nodiscard]] std::size_t pair_size(std::size_t i) const;

  template <class EntryOf>
  void begin_batch(std::size_t begin, std::size_t limit, EntryOf entry_of);
  void on_records(std::uint64_t, Result<env::RecordValues> values);

  const Source source_;
  RangeCountCache& count_cache_;
  const Buffer bytes_;  ///< the encoded request; request_ points into it
  wire::RangeRequest request_;
  const std::int64_t revision_;
  const std::optional<std::int64_t> known_count_;
  Stage stage_ = Stage::choose;
  bool is_lost_ = false;

  std::string next_key_;  ///< the key at which choose() resumes
  std::int64_t count_ = 0;
  std::deque<Item> items_;
  std::deque<Buffer> values_;  ///< only when sorting by value
  std::uint64_t value_bytes_ = 0;
  std::size_t sorted_runs_ = 0;
  std::vector<std::size_t> heads_;  ///< for each run, the next item to merge
  /// A heap of the runs with items left; the run with the smallest next item is on top.
  std::vector<std::size_t> heap_;
  std::deque<Item> merged_;

  std::size_t shown_ = 0;  ///< number of items in the response
  bool has_more_ = false;
  std::size_t lease_lookups_ = 0;        ///< number of shown items that find_leases() has looked up in the index
  std::vector<std::size_t> superseded_;  ///< those of them whose record it must still read, as indexes of items_
  std::size_t measured_ = 0;
  std::uint64_t size_bytes_ = 0;

  std::size_t sent_ = 0;
  Batch batch_;
  Callback<> waiting_;
  std::shared_ptr<RangeScan> self_;  ///< keeps the scan alive while an engine read is pending
};

}  // namespace quorate::etcd::store
