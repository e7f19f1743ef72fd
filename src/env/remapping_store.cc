#include "env/remapping_store.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <set>

#include "base/assert.h"

namespace quorate::env {
namespace {

constexpr std::size_t kMovedPrefixBytes = 16;
/// The key prefix of the mapping table in the base store: the first prefix of group 2^32. Base prefixes (see
/// remapping_store.h) are allocated from the prefixes after it.
constexpr ByteView kMappingTable("\0\0\0\1\0\0\0\0\0\0\0\0\0\0\0\0", kMovedPrefixBytes);

bool is_movable(ByteView key) { return key >= kMappingTable; }

ByteView space_of_key(ByteView key) {
  QUORATE_ASSERT(key.size() >= kMovedPrefixBytes, "a key begins with its space", key.size());
  return key.substr(0, kMovedPrefixBytes);
}

std::string space_after(ByteView space) {
  std::string next(space);
  for (auto byte = next.rbegin(); byte != next.rend(); ++byte) {
    *byte = static_cast<char>(static_cast<unsigned char>(*byte) + 1);
    if (*byte != '\0') {
      break;
    }
  }
  return next;
}

std::string key_in(ByteView prefix, ByteView key) { return std::string(prefix).append(key.substr(kMovedPrefixBytes)); }

/// Translates the end of [from, to) to the new `prefix`. `to` may lie just past all keys with the old prefix.
std::string end_in(ByteView prefix, ByteView from, ByteView to) {
  return to.starts_with(space_of_key(from)) ? key_in(prefix, to) : space_after(prefix);
}

}  // namespace

Selection::Interval RemappingStore::Extent::in_base() const {
  return {key_in(row.base_prefix, from), end_in(row.base_prefix, from, row.to)};
}

// ---- the table ----------------------------------------------------------------------------------------------

Status RemappingStore::open() {
  table_.clear();
  last_base_prefix_ = kMappingTable;
  const auto cursor = base_.scan(kMappingTable, space_after(kMappingTable));
  for (; cursor->valid(); cursor->next()) {
    const ByteView from = cursor->key().substr(kMovedPrefixBytes);
    const ByteView value = cursor->value();
    if (from.empty() && value.size() == kMovedPrefixBytes) {
      last_base_prefix_ = value;
    } else if (from.size() >= kMovedPrefixBytes && value.size() >= 2 * kMovedPrefixBytes) {
      table_.emplace_hint(table_.end(), from,
                          Row{std::string(value.substr(kMovedPrefixBytes)), std::string(space_of_key(value))});
    } else {
      return fail(ErrorCode::corrupt, "the record store's mapping table has a malformed row");
    }
  }
  return cursor->status();
}

std::vector<GroupId> RemappingStore::groups() const {
  std::vector<GroupId> all;
  for (const auto& [from, row] : table_) {
    std::uint64_t group = 0;
    for (std::size_t i = 0; i < sizeof group; ++i) {
      group = group << 8 | static_cast<unsigned char>(from[i]);
    }
    if (all.empty() || all.back() != GroupId(group)) {
      all.emplace_back(group);
    }
  }
  return all;
}

const RemappingStore::Row* RemappingStore::row_of(ByteView key) const {
  auto at = table_.upper_bound(key);
  return at != table_.begin() && key < (--at)->second.to ? &at->second : nullptr;
}

std::vector<RemappingStore::Extent> RemappingStore::extents_of(ByteView from, ByteView to) const {
  std::vector<Extent> extents;
  auto at = table_.upper_bound(from);
  for (at = at == table_.begin() ? at : std::prev(at); at != table_.end() && at->first < to; ++at) {
    const ByteView first = std::max<ByteView>(from, at->first);
    const ByteView end = std::min<ByteView>(to, at->second.to);
    if (first < end) {
      extents.push_back({std::string(first), {std::string(end), at->second.base_prefix}});
    }
  }
  return extents;
}

// ---- reads --------------------------------------------------------------------------------------------------

/// Translates base prefixes back to the prefixes that the caller uses.
class RemappingStore::Cursor final : public RecordCursor {
 public:
  /// `spaces` gives the caller's key prefix for each interval that `base` visits, in order; a single element applies to
  /// all records. `extents` is needed only for jump_to(). It is a copy, because the store's mapping table may change.
  Cursor(std::unique_ptr<RecordCursor> base, std::vector<std::pair<Selection::Interval, std::string>> spaces,
         std::vector<Extent> extents = {})
      : base_(std::move(base)), spaces_(std::move(spaces)), pieces_(std::move(extents)) {}

  [[nodiscard]] bool valid() const override { return !is_in_gap_ && base_->valid(); }
  [[nodiscard]] ByteView key() const override {
    if (key_.empty()) {
      const ByteView stored = base_->key();
      while (at_ + 1 < spaces_.size() && (stored < spaces_[at_].first.from || stored >= spaces_[at_].first.to)) {
        ++at_;
      }
      key_.assign(stored).replace(0, kMovedPrefixBytes, spaces_[at_].second);
    }
    return key_;
  }
  [[nodiscard]] ByteView value() const override { return base_->value(); }
  void next() override {
    key_.clear();
    base_->next();
  }
  [[nodiscard]] Status status() const override { return base_->status(); }
  [[nodiscard]] bool is_cached() override { return is_in_gap_ || base_->is_cached(); }
  /// Moves the cursor to `interval`, which must not span more than one extent.
  void jump_to(const Selection::Interval& interval) override {
    const auto extent = std::ranges::find_if(
        pieces_, [&](const Extent& one) { return one.from <= interval.from && interval.from < one.row.to; });
    key_.clear();
    is_in_gap_ = extent == pieces_.end();
    if (!is_in_gap_) {
      const std::string& base_prefix = extent->row.base_prefix;
      base_->jump_to({key_in(base_prefix, interval.from),
                      interval.to.empty() ? "" : end_in(base_prefix, interval.from, interval.to)});
    }
  }

 private:
  const std::unique_ptr<RecordCursor> base_;
  const std::vector<std::pair<Selection::Interval, std::string>> spaces_;
  const std::vector<Extent> pieces_;
  bool is_in_gap_ = false;  ///< the cursor has jumped to unmapped keys
  mutable std::size_t at_ = 0;
  mutable std::string key_;  ///< the current record's key, computed lazily by key()
};

Lookup RemappingStore::get(ByteView key, Callback<> ready) {
  if (!is_movable(key)) {
    return base_.get(key, ready);
  }
  const Row* row = row_of(key);
  return row == nullptr ? Lookup() : base_.get(key_in(row->base_prefix, key), ready);
}

void RemappingStore::prefetch(std::vector<std::string> keys) {
  std::vector<std::string> stored;
  for (std::string& key : keys) {
    if (!is_movable(key)) {
      stored.push_back(std::move(key));
    } else if (const Row* row = row_of(key)) {
      stored.push_back(key_in(row->base_prefix, key));
    }
  }
  base_.prefetch(std::move(stored));
}

Result<std::optional<Buffer>> RemappingStore::get_blocking(ByteView key) {
  if (!is_movable(key)) {
    return base_.get_blocking(key);
  }
  const Row* row = row_of(key);
  return row == nullptr ? std::optional<Buffer>() : base_.get_blocking(key_in(row->base_prefix, key));
}

void RemappingStore::read_async(std::vector<Buffer> keys, Callback<Result<RecordValues>> done) {
  QUORATE_ASSERT(keys.empty() || !is_movable(keys.back().view()), "records that can move are read with select()");
  base_.read_async(std::move(keys), done);
}

std::unique_ptr<RecordCursor> RemappingStore::scan(ByteView from, ByteView to) {
  if (to <= kMappingTable) {
    return base_.scan(from, to);
  }
  QUORATE_ASSERT(is_movable(from), "a scan does not reach across group 2^32");
  Selection stored{.fills_cache = false};
  std::vector<std::pair<Selection::Interval, std::string>> spaces;
  for (const Extent& extent : extents_of(from, to)) {
    stored.intervals.push_back(extent.in_base());
    spaces.emplace_back(stored.intervals.back(), space_of_key(extent.from));
  }
  return std::make_unique<Cursor>(base_.select(std::move(stored)), std::move(spaces));
}

std::unique_ptr<RecordCursor> RemappingStore::select(Selection selection) {
  if (selection.intervals.empty() || !is_movable(selection.intervals.front().from)) {
    return base_.select(std::move(selection));
  }
  std::vector<std::pair<Selection::Interval, std::string>> spaces(1);
  spaces[0].second = space_of_key(selection.intervals.front().from);
  std::vector<Extent> pinned;
  for (Selection::Interval& interval : std::exchange(selection.intervals, {})) {
    QUORATE_ASSERT(interval.from.starts_with(spaces[0].second), "a selection lies in one space");
    if (!interval.to.empty()) {
      std::vector<Extent> extents = extents_of(interval.from, interval.to);
      if (selection.is_backward) {
        std::ranges::reverse(extents);
      }
      for (Extent& extent : extents) {
        selection.intervals.push_back(extent.in_base());
        if (selection.may_jump) {
          pinned.push_back(std::move(extent));
        }
      }
    } else if (const Row* row = row_of(interval.from)) {
      interval.from.replace(0, kMovedPrefixBytes, row->base_prefix);
      selection.intervals.push_back(std::move(interval));
    }
  }
  return std::make_unique<Cursor>(base_.select(std::move(selection)), std::move(spaces), std::move(pinned));
}

// ---- writes -------------------------------------------------------------------------------------------------

/// Translates one batch for the base store, and updates the mapping table accordingly.
class RemappingStore::Writer {
 public:
  explicit Writer(RemappingStore& owner) : owner_(owner), table_(owner.table_) {}

  [[nodiscard]] RecordBatch translate(RecordBatch batch) {
    using Kind = RecordBatch::Op::Kind;
    out_.ops.reserve(batch.ops.size());
    for (RecordBatch::Op& op : batch.ops) {
      const ByteView key = op.key.view();
      const ByteView value = op.value.view();
      if (!is_movable(key)) {
        out_.ops.push_back(std::move(op));
      } else if (op.kind == Kind::erase_range) {
        erase(key, value);
      } else if (op.kind == Kind::move) {
        move(key, value.substr(kMovedPrefixBytes), space_of_key(value));
      } else if (const Row* row = owner_.row_of(key); row != nullptr || op.kind == Kind::put) {
        const std::string& base_prefix = (row != nullptr ? *row : add_row_around(key)).base_prefix;
        written_base_prefixes_.insert(base_prefix);
        out_.ops.push_back({op.kind, Buffer::concat(std::array{ByteView(base_prefix), key.substr(kMovedPrefixBytes)}),
                            std::move(op.value)});
      }
    }
    return std::move(out_);
  }

 private:
  /// Adds a row to the mapping table for `key`, which no row covers yet. The row spans the whole gap between its
  /// neighbouring rows, within the key's space, and gets a newly allocated base prefix.
  const Row& add_row_around(ByteView key) {
    std::string from(space_of_key(key));
    std::string to = space_after(from);
    const auto next = table_.upper_bound(key);
    if (next != table_.end()) {
      to = std::min(to, next->first);
    }
    if (next != table_.begin()) {
      from = std::max(from, std::prev(next)->second.to);
    }
    owner_.last_base_prefix_ = space_after(owner_.last_base_prefix_);
    out_.put(Buffer::copy_of(kMappingTable), Buffer::copy_of(owner_.last_base_prefix_));
    return set_row(from, {std::move(to), owner_.last_base_prefix_});
  }

  const Row& set_row(const std::string& from, Row row) {
    out_.put(Buffer::concat(std::array{kMappingTable, ByteView(from)}), Buffer::copy_of(row.base_prefix + row.to));
    return table_.insert_or_assign(from, std::move(row)).first->second;
  }

  /// Removes the extent's key interval from the mapping table. The rest of the row that contained it stays mapped.
  void cut_out(const Extent& extent) {
    const auto at = std::prev(table_.upper_bound(extent.from));
    if (extent.row.to < at->second.to) {
      set_row(extent.row.to, at->second);
    }
    if (at->first < extent.from) {
      set_row(at->first, {extent.from, extent.row.base_prefix});
    } else {
      out_.erase(Buffer::concat(std::array{kMappingTable, ByteView(extent.from)}));
      table_.erase(at);
    }
  }

  /// Erases the records in [from, to). A row of the mapping table is removed only if its whole interval is erased.
  /// Erasing part of the interval does not split the row, or clients could make the table grow without bound.
  void erase(ByteView from, ByteView to) {
    for (const Extent& extent : owner_.extents_of(from, to)) {
      erase_records(extent);
      if (const auto at = table_.find(extent.from); at != table_.end() && at->second.to == extent.row.to) {
        cut_out(extent);
      }
    }
  }

  /// Erases the extent's records. If they are few and cached, erases them one by one, because each range tombstone
  /// slows down the engine's reads for a while.
  void erase_records(const Extent& extent) {
    constexpr std::size_t kFew = 64;
    const Selection::Interval stored = extent.in_base();
    // The cursor below would miss records that this batch writes, so use it only if the batch has written none under
    // this prefix.
    if (!written_base_prefixes_.contains(extent.row.base_prefix)) {
      const std::size_t before = out_.ops.size();
      const auto cursor = owner_.base_.select({.intervals = {stored}});
      for (; out_.ops.size() - before <= kFew && cursor->is_cached() && cursor->status(); cursor->next()) {
        if (!cursor->valid()) {
          return;
        }
        out_.erase(Buffer::copy_of(cursor->key()));
      }
      out_.ops.resize(before);
    }
    out_.erase_range(Buffer::copy_of(stored.from), Buffer::copy_of(stored.to));
  }

  void move(ByteView from, ByteView to, ByteView space) {
    QUORATE_ASSERT(is_movable(space) && space != space_of_key(from) && to <= space_after(space_of_key(from)),
                   "records move from one space to another, both of groups from 2^32 on");
    if (to <= from) {
      return;
    }
    for (const Extent& replaced : owner_.extents_of(key_in(space, from), end_in(space, from, to))) {
      erase_records(replaced);
      cut_out(replaced);
    }
    for (const Extent& extent : owner_.extents_of(from, to)) {
      cut_out(extent);
      set_row(key_in(space, extent.from), {end_in(space, extent.from, extent.row.to), extent.row.base_prefix});
    }
  }

  RemappingStore& owner_;
  Table& table_;
  RecordBatch out_;
  std::set<std::string> written_base_prefixes_;
};

Status RemappingStore::write(RecordBatch batch) {
  const bool passes = std::ranges::none_of(batch.ops, [](const auto& op) { return is_movable(op.key.view()); });
  return base_.write(passes ? std::move(batch) : Writer(*this).translate(std::move(batch)));
}

}  // namespace quorate::env
