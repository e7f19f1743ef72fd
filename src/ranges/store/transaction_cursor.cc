#include "ranges/store/transaction_cursor.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "codec/varint.h"
#include "ranges/mvcc/records.h"
#include "ranges/mvcc/visibility.h"
#include "ranges/store/record_format.h"

namespace quorate::ranges {
namespace {

/// The base class of VersionCursor and LockCursor. It handles iteration, the row limit, and lookups that may block.
class RowCursor : public env::RecordCursor {
 public:
  RowCursor(CursorPair cursors, std::uint64_t limit) : cursors_(std::move(cursors)), left_(limit) {}

  [[nodiscard]] bool valid() const final { return const_cast<RowCursor*>(this)->settle(true) && step_ == Step::row; }
  [[nodiscard]] ByteView key() const final { return key_; }
  [[nodiscard]] ByteView value() const final { return row_; }
  void next() final { step_ = --left_ == 0 ? Step::end : Step::pass; }
  [[nodiscard]] Status status() const final {
    QUORATE_TRY(cursors_.walk->status());
    QUORATE_TRY(cursors_.lookup->status());
    return is_damaged_ ? fail(ErrorCode::corrupt, "a record of a transaction is malformed or missing") : Status();
  }
  [[nodiscard]] bool is_cached() final { return settle(false); }

 protected:
  enum class Step : std::uint8_t { walk, lookup, pass, row, end };

  /// Called with the current record of the `walk` or the `lookup` cursor; returns the next step. `record` is the
  /// record's value without its expiry time.
  [[nodiscard]] virtual Step on_walked(const mvcc::RecordKey& key, ByteView record) = 0;
  [[nodiscard]] virtual Step on_looked_up(ByteView record) = 0;

  /// Seeks to the current key's record of this `kind`, which must exist; for versions, to the first at or after `ts`.
  [[nodiscard]] Step look_up(mvcc::RecordKind kind, mvcc::Timestamp ts) {
    const auto whole_key = [&](mvcc::Timestamp at) {
      std::string whole = mvcc::encode_record_key({key_, kind, at});
      whole[group::kSpaceBytes] = static_cast<char>(records::kind_of(kind));
      return whole;
    };
    cursors_.lookup->jump_to({whole_key(ts), kind == mvcc::RecordKind::version ? whole_key(mvcc::kLatest) : ""});
    return Step::lookup;
  }
  [[nodiscard]] Step show(mvcc::Timestamp commit_ts, ByteView bytes) {
    row_.clear();
    codec::append_varint(row_, commit_ts);
    row_.append(bytes);
    return Step::row;
  }
  /// Omits the secondary keys of an async commit, which can be megabytes. A page of locks then always fits in a reply.
  [[nodiscard]] Step show_lock(mvcc::Head head) {
    head.secondaries.clear();
    return show(kLockedRow, mvcc::encode_head(head));
  }
  [[nodiscard]] Step damaged() {
    is_damaged_ = true;
    return Step::end;
  }

 private:
  /// Finds the next row, or the end. False if that would block and `may_wait` is false.
  [[nodiscard]] bool settle(bool may_wait) {
    while (left_ != 0 && step_ < Step::row) {
      if (step_ == Step::pass) {
        cursors_.walk->next();
        step_ = Step::walk;
      }
      env::RecordCursor& cursor = step_ == Step::walk ? *cursors_.walk : *cursors_.lookup;
      if (!may_wait && !cursor.is_cached()) {
        return false;
      }
      if (!cursor.valid()) {
        step_ = step_ == Step::walk ? Step::end : damaged();
      } else if (const ByteView record = records::decode_value(cursor.value())->bytes; step_ == Step::lookup) {
        step_ = on_looked_up(record);
      } else if (const auto parsed = mvcc::decode_record_key(cursor.key().substr(records::kPrefixBytes))) {
        key_ = cursor.key().substr(0, records::kPrefixBytes + parsed->encoded.size());
        step_ = on_walked(*parsed, record);
      } else {
        step_ = damaged();
      }
    }
    return true;
  }

  const CursorPair cursors_;
  std::uint64_t left_;
  Step step_ = Step::walk;
  std::string key_;
  std::string row_;
  bool is_damaged_ = false;
};

class VersionCursor final : public RowCursor {
 public:
  VersionCursor(CursorPair cursors, mvcc::Snapshot snapshot, std::uint64_t limit, bool keys_only)
      : RowCursor(std::move(cursors), limit), snapshot_(std::move(snapshot)), keys_only_(keys_only) {
    std::ranges::sort(snapshot_.resolved);
    std::ranges::sort(snapshot_.committed);
  }

 private:
  Step on_walked(const mvcc::RecordKey& key, ByteView record) override {
    const std::optional<mvcc::Head> head = mvcc::decode_head(record);
    if (!head) {
      return damaged();
    }
    const mvcc::Visibility visibility = mvcc::visibility_of(key.encoded, *head, snapshot_);
    switch (visibility.kind) {
      case mvcc::Visibility::Kind::nothing: break;
      case mvcc::Visibility::Kind::version: return show_version(visibility.version);
      case mvcc::Visibility::Kind::lock: return show_lock(*head);
      case mvcc::Visibility::Kind::old_version: return look_up(mvcc::RecordKind::version, snapshot_.ts + 1);
    }
    return Step::pass;
  }

  Step on_looked_up(ByteView record) override {
    if (large_value_ts_) {
      return show(*std::exchange(large_value_ts_, std::nullopt), record);
    }
    const std::optional<mvcc::Version> version = mvcc::decode_version(record);
    if (!version) {
      return damaged();
    }
    if (version->commit_ts <= snapshot_.ts) {
      return show_version(*version);
    }
    return Step::pass;
  }

  Step show_version(const mvcc::Version& version) {
    if (keys_only_ || !version.value.is_large()) {
      return show(version.commit_ts, keys_only_ ? ByteView() : version.value.bytes);
    }
    large_value_ts_ = version.commit_ts;
    return look_up(mvcc::RecordKind::value, version.start_ts);
  }

  mvcc::Snapshot snapshot_;
  const bool keys_only_;
  std::optional<mvcc::Timestamp> large_value_ts_;  ///< commit timestamp of the large value being looked up, if any
};

class LockCursor final : public RowCursor {
 public:
  LockCursor(CursorPair cursors, const mvcc::ScanLocks& scan)
      : RowCursor(std::move(cursors), scan.limit == 0 ? UINT64_MAX : scan.limit),
        max_ts_(scan.max_ts),
        transactions_(scan.transactions) {
    std::ranges::sort(transactions_);
  }

 private:
  Step on_walked(const mvcc::RecordKey& /*key*/, ByteView record) override {
    const std::optional<mvcc::Timestamp> start_ts = mvcc::decode_timestamp(record);
    if (!start_ts) {
      return damaged();
    }
    const bool is_wanted =
        *start_ts <= max_ts_ && (transactions_.empty() || std::ranges::binary_search(transactions_, *start_ts));
    return is_wanted ? look_up(mvcc::RecordKind::head, 0) : Step::pass;
  }

  Step on_looked_up(ByteView record) override {
    const std::optional<mvcc::Head> head = mvcc::decode_head(record);
    return head && head->lock ? show_lock(*head) : damaged();
  }

  const mvcc::Timestamp max_ts_;
  std::vector<mvcc::Timestamp> transactions_;
};

}  // namespace

std::unique_ptr<env::RecordCursor> open_versions(CursorPair cursors, mvcc::Snapshot snapshot, std::uint64_t limit,
                                                 bool keys_only) {
  return std::make_unique<VersionCursor>(std::move(cursors), std::move(snapshot), limit, keys_only);
}

std::unique_ptr<env::RecordCursor> open_locks(CursorPair cursors, const mvcc::ScanLocks& scan) {
  return std::make_unique<LockCursor>(std::move(cursors), scan);
}

}  // namespace quorate::ranges
