#pragma once
// A set of versions, stored as runs of consecutive sub-revisions. All tombstones of one deletion form one run.

#include <cstdint>
#include <iterator>
#include <map>

#include "etcd/store/index/key_entry.h"

namespace quorate::etcd::store {

class VersionRuns {
 public:
  struct Run {
    Revision end;                  ///< exclusive
    std::uint64_t size_bytes = 0;  ///< of its records
  };

  /// The version must not be in the set.
  void add(const Version& version) {
    const Revision at = version.revision();
    const auto after = runs_.upper_bound(at);
    const bool continues_run = after != runs_.begin() && std::prev(after)->second.end == at;
    Run& run = continues_run ? std::prev(after)->second : runs_[at];
    run = {{at.main, at.sub + 1}, run.size_bytes + version.size_bytes};
  }
  /// Removes the versions before main revision `main`, and calls visit(first, run) for each of their runs.
  void remove_before(std::int64_t main, const auto& visit) {
    for (auto at = runs_.begin(); at != runs_.end() && at->first.main < main; at = runs_.erase(at)) {
      visit(at->first, at->second);
    }
  }
  [[nodiscard]] bool contains(Revision at) const {
    const auto after = runs_.upper_bound(at);
    return after != runs_.begin() && at < std::prev(after)->second.end;
  }
  [[nodiscard]] bool empty() const { return runs_.empty(); }

 private:
  std::map<Revision, Run> runs_;  ///< by their first revision
};

/// True for the tombstones that follow about the first `bytes` of their revision. See Mvcc::unindexed().
[[nodiscard]] inline bool is_of_large_deletion(const Version& version, std::uint64_t bytes) {
  return version.tombstone && std::uint64_t{version.sub} * version.size_bytes >= bytes;
}

}  // namespace quorate::etcd::store
