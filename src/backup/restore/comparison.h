#pragma once
// Compares two past states of a service, for `quorate backup diff` and `undo`. Only their keys are held in memory.
//
// Blocking. Owned by the command.

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "backup/restore/past_state.h"
#include "backup/undo.h"

namespace quorate::backup {

struct LastWrite {
  std::int64_t time_ms = 0;  ///< 0: it is not in the archived log
  std::string author;
};

class Comparison {
 public:
  using Visit = std::function<Status(const Change&, const LastWrite&)>;

  /// Compares the keys with `prefix`, or the subtree at that path. The states are built in the empty `records`.
  Comparison(ObjectStore& store, const Service& service, std::string prefix, env::RecordStore& records)
      : store_(store), service_(service), prefix_(std::move(prefix)), records_(records) {}

  /// Without `last`, the later state is empty.
  [[nodiscard]] Status load(const Catalog& catalog, const RestorePoint& first, const std::optional<RestorePoint>& last);
  /// Visits the keys that differ, in undo_order().
  [[nodiscard]] Status for_each(const Visit& visit);

 private:
  struct Side {
    std::optional<PastState> past;
    std::vector<std::string> keys;

    [[nodiscard]] bool has(const std::string& key) const { return std::ranges::binary_search(keys, key); }
    [[nodiscard]] Result<MaybeItem> read(const std::string& key) const {
      return has(key) ? Result<MaybeItem>(past->state->read(key)) : std::nullopt;
    }
  };

  PastState& begin(Side& side);
  [[nodiscard]] Status load(Side& side, const Catalog& catalog, const RestorePoint& point);
  [[nodiscard]] Status load_writes(const Catalog& catalog, const RestorePoint& first, const RestorePoint& last);
  [[nodiscard]] Status watch_from(const Catalog& catalog, const RestorePoint& point);

  ObjectStore& store_;
  const Service service_;
  const std::string prefix_;
  env::RecordStore& records_;
  std::uint64_t groups_ = 0;  ///< each state has its own group in `records_`
  Side before_;
  Side after_;
  std::map<std::string, LastWrite> writes_;
};

}  // namespace quorate::backup
