#include "env/memory/records.h"

#include <algorithm>
#include <iterator>
#include <string>

#include "base/assert.h"

namespace quorate::env {

/// Reads the live map. Records that change while the cursor is open are kept in `before_` and read from there.
class MemoryRecords::Cursor final : public RecordCursor {
 public:
  Cursor(MemoryRecords& owner, Selection selection, std::uint64_t cached_count)
      : owner_(owner),
        rest_(std::move(selection.intervals)),
        is_backward_(selection.is_backward),
        cached_(cached_count) {
    for (Selection::Interval& interval : rest_) {
      if (interval.to.empty()) {
        interval.to = interval.from + '\0';  // the smallest key after this one
      }
    }
    std::ranges::reverse(rest_);
    if (selection.may_jump) {
      pinned_ = rest_;
    }
    owner_.cursors_.push_back(this);
    seek();
  }
  ~Cursor() override { std::erase(owner_.cursors_, this); }
  Cursor(const Cursor&) = delete;
  Cursor& operator=(const Cursor&) = delete;

  [[nodiscard]] bool valid() const override { return !rest_.empty(); }
  [[nodiscard]] ByteView key() const override { return key_.view(); }
  [[nodiscard]] ByteView value() const override { return value_.view(); }
  [[nodiscard]] Status status() const override { return {}; }
  [[nodiscard]] bool is_cached() override { return cached_ > 0; }
  void next() override {
    QUORATE_ASSERT(valid(), "next() needs a valid cursor");
    cached_ -= std::min<std::uint64_t>(cached_, 1);
    seek();
  }
  void jump_to(const Selection::Interval& interval) override {
    rest_ = {{interval.from, interval.to.empty() ? interval.from + '\0' : interval.to}};
    cached_ -= std::min<std::uint64_t>(cached_, 1);
    seek();
  }

  /// Called before a record changes. `before` is the version that this cursor must still return.
  void keep(const Buffer& key, const std::optional<Buffer>& before) {
    const auto has_key = [&](const auto& interval) { return interval.from <= key.view() && key.view() < interval.to; };
    if (std::ranges::any_of(rest_, has_key) || std::ranges::any_of(pinned_, has_key)) {
      before_.try_emplace(key, before);
    }
  }

 private:
  /// The entry of `map` that comes first in the current interval; null if there is none.
  template <class Map>
  [[nodiscard]] const typename Map::value_type* first_of(const Map& map) const {
    const auto& [from, to] = rest_.back();
    auto at = map.lower_bound(ByteView(is_backward_ ? to : from));
    if (is_backward_ ? at == map.begin() : at == map.end()) {
      return nullptr;
    }
    at = is_backward_ ? std::prev(at) : at;
    return from <= at->first.view() && at->first.view() < to ? &*at : nullptr;
  }

  void seek() {
    while (!rest_.empty()) {
      const auto* live = first_of(owner_.records_);
      const auto* kept = first_of(before_);
      if (live == nullptr && kept == nullptr) {
        rest_.pop_back();
        continue;
      }
      const bool is_kept = kept != nullptr && (live == nullptr || kept->first == live->first ||
                                               (kept->first.view() > live->first.view()) == is_backward_);
      key_ = is_kept ? kept->first : live->first;
      if (is_backward_) {
        rest_.back().to = key_.view();
      } else {
        rest_.back().from.assign(key_.view()).push_back('\0');
      }
      if (!is_kept || kept->second.has_value()) {  // skip a record that did not exist when the cursor was opened
        value_ = is_kept ? *kept->second : live->second;
        return;
      }
    }
  }

  MemoryRecords& owner_;
  std::vector<Selection::Interval> rest_;    ///< the remaining intervals, in reverse visiting order
  std::vector<Selection::Interval> pinned_;  ///< the intervals that the cursor may jump to
  const bool is_backward_;
  std::uint64_t cached_;
  std::map<Buffer, std::optional<Buffer>, Less> before_;
  Buffer key_;
  Buffer value_;
};

MemoryRecords::~MemoryRecords() { QUORATE_ASSERT(cursors_.empty(), "a cursor outlives its records"); }

std::optional<Buffer> MemoryRecords::find(ByteView key) const {
  const auto found = records_.find(key);
  return found == records_.end() ? std::nullopt : std::optional(found->second);
}

std::unique_ptr<RecordCursor> MemoryRecords::scan(ByteView from, ByteView to) {
  return select(from < to ? Selection{{{std::string(from), std::string(to)}}} : Selection(), 0);
}

std::unique_ptr<RecordCursor> MemoryRecords::select(Selection selection, std::uint64_t cached_count) {
  return std::make_unique<Cursor>(*this, std::move(selection), cached_count);
}

void MemoryRecords::apply(const RecordBatch& batch) {
  using Kind = RecordBatch::Op::Kind;
  Undo& undo = undo_.emplace_back();
  undo.reserve(batch.ops.size());
  for (const RecordBatch::Op& op : batch.ops) {
    switch (op.kind) {
      case Kind::put: put(op.key, op.value, undo); break;
      case Kind::erase:
        if (const auto found = records_.find(op.key); found != records_.end()) {
          erase(found, undo);
        }
        break;
      case Kind::erase_range:
        for (auto at = records_.lower_bound(op.key); at != records_.end() && at->first.view() < op.value.view();) {
          at = erase(at, undo);
        }
        break;
      case Kind::move: QUORATE_UNREACHABLE("only RemappingStore moves records");
    }
  }
  ++applied_;
}

void MemoryRecords::put(const Buffer& key, const Buffer& value, Undo& undo) {
  const auto place = records_.lower_bound(key);
  if (place != records_.end() && place->first == key) {
    notify_cursors(key, place->second);
    bytes_ += value.size();
    bytes_ -= place->second.size();
    undo.emplace_back(place->first, std::exchange(place->second, value));
    return;
  }
  notify_cursors(key, std::nullopt);
  bytes_ += key.size() + value.size();
  undo.emplace_back(key, std::nullopt);
  records_.emplace_hint(place, key, value);
}

MemoryRecords::Map::iterator MemoryRecords::erase(Map::iterator record, Undo& undo) {
  notify_cursors(record->first, record->second);
  bytes_ -= record->first.size() + record->second.size();
  undo.emplace_back(record->first, std::move(record->second));
  return records_.erase(record);
}

void MemoryRecords::notify_cursors(const Buffer& key, const std::optional<Buffer>& before) {
  for (Cursor* cursor : cursors_) {
    cursor->keep(key, before);
  }
}

void MemoryRecords::set_flushed(std::uint64_t batches) {
  QUORATE_ASSERT(batches <= applied_, "a flush covers only what was written", batches, applied_);
  while (applied_ - undo_.size() < batches) {
    undo_.pop_front();
  }
}

std::unique_ptr<MemoryRecords> MemoryRecords::copy() const {
  auto result = std::make_unique<MemoryRecords>();
  result->records_ = records_;
  result->bytes_ = bytes_;
  return result;
}

void MemoryRecords::crash(std::size_t surviving) {
  QUORATE_ASSERT(cursors_.empty(), "no cursor may be open in a crash");
  QUORATE_ASSERT(surviving <= undo_.size(), "only unflushed batches can be lost", surviving, undo_.size());
  while (undo_.size() > surviving) {
    Undo& undo = undo_.back();
    for (auto change = undo.rbegin(); change != undo.rend(); ++change) {
      auto& [key, before] = *change;
      const auto found = records_.find(key);
      if (found != records_.end()) {
        bytes_ -= key.size() + found->second.size();
        records_.erase(found);
      }
      if (before.has_value()) {
        bytes_ += key.size() + before->size();
        records_.emplace(key, std::move(*before));
      }
    }
    undo_.pop_back();
    --applied_;
  }
  undo_.clear();
}

}  // namespace quorate::env
