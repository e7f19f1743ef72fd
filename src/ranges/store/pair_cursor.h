#pragma once
// A point-in-time cursor over a range's pairs: the stored records, overlaid with the unwritten changes.
//
// It does not access the state machine or the loop, so a reader thread may use it. It yields raw record keys and
// values.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/time.h"
#include "env/record_store.h"

namespace quorate::ranges {

struct PairFilter {
  std::optional<WallTime> now{};  ///< skip pairs that have expired at this time
  std::uint64_t limit = UINT64_MAX;
  bool is_backward = false;
  bool keys_only = false;  ///< drop the user's value from each record, keeping only the stored expiry time
  bool fills_cache = true;
  bool may_jump = false;
};

class PairCursor final : public env::RecordCursor {
 public:
  struct Change {
    Buffer key;
    Buffer value;  ///< empty if the pair is erased; a pair's record is never empty
  };

  /// `changes` and `stored` must be sorted in the same direction. `selected` lists the intervals that `stored` covers,
  /// and is needed only for jump_to().
  PairCursor(std::unique_ptr<env::RecordCursor> stored, std::vector<Change> changes, const PairFilter& filter,
             std::vector<env::Selection::Interval> selected = {})
      : stored_(std::move(stored)),
        changes_(std::move(changes)),
        selected_(std::move(selected)),
        filter_(filter),
        changes_end_(changes_.size()) {}

  [[nodiscard]] bool valid() const override { return settle(true) && !at_.key.empty(); }
  [[nodiscard]] ByteView key() const override { return at_.key; }
  [[nodiscard]] ByteView value() const override { return at_.value; }
  void next() override;
  [[nodiscard]] Status status() const override;
  /// True if the current pair can be read without blocking. Returns false after a few hundred records even if they are
  /// cached, so that a long scan continues on another thread.
  [[nodiscard]] bool is_cached() override { return settle(false); }
  void jump_to(const env::Selection::Interval& interval) override;

 private:
  struct Current {
    bool is_settled = false;
    ByteView key{};  ///< empty once the cursor is exhausted
    ByteView value{};
    bool uses_stored = false;  ///< `stored_` is positioned on `key`
    bool uses_change = false;  ///< `changes_[change]` is a change of `key`
    std::size_t change = 0;
    std::size_t steps = 0;
    bool is_malformed = false;
  };

  /// Advances to the next visible pair or the end. False if that would block and `may_wait` is false.
  [[nodiscard]] bool settle(bool may_wait) const;
  void peek_next_key() const;
  void pass_key() const;

  const std::unique_ptr<env::RecordCursor> stored_;
  const std::vector<Change> changes_;
  const std::vector<env::Selection::Interval> selected_;
  PairFilter filter_;
  std::size_t changes_end_;
  bool has_stored_ = true;  ///< false: skip `stored_`; an unwritten change erased the records at the jump target
  mutable Current at_;
};

}  // namespace quorate::ranges
