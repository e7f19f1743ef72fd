#pragma once
// The next changes of a range of keys in the order of their revisions, as the index knows them. With them a watcher
// reads only its own records, however long the history is.
//
// The search runs in steps, between which the index may change. Its result is right for all revisions after the
// compacted one, so a watcher keeps it from page to page.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "etcd/store/index/key_index.h"

namespace quorate::etcd::store {

class RangeChanges {
 public:
  struct Change {
    std::int64_t main = 0;
    std::uint32_t sub = 0;
    std::uint32_t size_bytes = 0;  ///< of the record

    [[nodiscard]] Revision revision() const { return {main, sub}; }
  };

  /// Prepares a search for the first `max_changes` changes from `from` up to the main revision `last`.
  RangeChanges(Revision from, std::int64_t last, std::size_t max_changes)
      : from_(from), end_{last + 1, 0}, max_changes_(max_changes) {}

  /// Continues the search, which must always get the same `range`. It visits about `visits` keys and versions. Keys are
  /// skipped if no key of their leaf has changed.
  void search(const KeyIndex& index, const KeyRange& range, std::int64_t visits);
  [[nodiscard]] bool is_complete() const { return is_complete_; }

  /// True if the result says, or may yet say, what follows `at`.
  [[nodiscard]] bool covers(Revision at) const { return from_ <= at && at < end_; }
  /// The listed changes at or after `at`. The search must be complete.
  [[nodiscard]] std::span<const Change> from(Revision at) const;
  /// The first revision after those that the list covers.
  [[nodiscard]] Revision end() const { return end_; }

 private:
  void visit(const KeyEntry& entry);
  void drop_latest();

  const Revision from_;
  Revision end_;
  const std::size_t max_changes_;
  std::vector<Change> changes_;  ///< during the search: in no order, and up to twice `max_changes_`
  std::optional<std::string> next_key_;
  std::int64_t visits_left_ = 0;  ///< negative after a key with many versions
  bool is_complete_ = false;
};

}  // namespace quorate::etcd::store
