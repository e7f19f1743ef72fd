#pragma once
// Selects and names the records that all replicas have at one log index (group/state_machine/state_view.h).
//
// Each replica erases compacted versions at its own pace, so the key index decides which of them count. A later
// compaction need not wait for the comparison: the versions that still count are remembered when they leave the index.
// Owned by a view, on the loop.

#include <cstdint>
#include <string>

#include "etcd/store/mvcc/mvcc.h"

namespace quorate::etcd::store {

class ComparedRecords {
 public:
  explicit ComparedRecords(const Mvcc& mvcc)
      : mvcc_(mvcc), revision_(mvcc.revision()), compacted_(mvcc.compact_revision()), unindexed_(mvcc.unindexed()) {}

  /// See group::StateView::name_of.
  [[nodiscard]] std::string name_of(ByteView key, ByteView& value) const;
  /// Called before the compactor removes the `count` oldest versions of a key.
  void before_removal(const KeyEntry& entry, std::size_t count);

 private:
  [[nodiscard]] bool counts(Revision at, ByteView user_key) const;

  const Mvcc& mvcc_;
  const std::int64_t revision_;
  const std::int64_t compacted_;
  const VersionRuns unindexed_;
  VersionRuns removed_later_;
};

}  // namespace quorate::etcd::store
