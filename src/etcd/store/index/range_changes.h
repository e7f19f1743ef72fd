#pragma once
// The changes of a range of keys in the order of their revisions, as the index knows them. With them a watcher reads
// only its own records, however long the history is.
//
// Valid until the index changes.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "etcd/store/index/key_index.h"

namespace quorate::etcd::store {

class RangeChanges {
 public:
  /// The changes from `from` on. Returns nothing if that needs a look at more than `max_keys` keys. Keys are skipped
  /// if no key of their leaf has changed.
  [[nodiscard]] static std::optional<RangeChanges> find(const KeyIndex& index, const KeyRange& range, Revision from,
                                                        std::size_t max_keys);

  /// The first change at or after `at`, if there is one. `at` must not decrease between calls.
  [[nodiscard]] std::optional<Version> first_from(Revision at);

 private:
  /// A key, and the first of its versions that has not been passed.
  struct Next {
    Version version;
    const KeyEntry* entry = nullptr;
  };

  static bool is_later(const Next& a, const Next& b) { return a.version.revision() > b.version.revision(); }

  std::vector<Next> heap_;  ///< the earliest version is in front
};

}  // namespace quorate::etcd::store
