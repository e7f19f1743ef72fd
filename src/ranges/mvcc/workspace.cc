#include "ranges/mvcc/workspace.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "ranges/mvcc/key_encoding.h"

namespace quorate::ranges::mvcc {
namespace {

/// A command without a budget may load this much, and reply with as much. Nothing else is charged to it.
constexpr std::uint64_t kBytesWithoutBudget = 64U << 20;
constexpr std::uint64_t kBytesOfASecondary = 16;

Timestamp start_ts_of(const Operation& operation) {
  const auto of_one = [](const auto& one) -> Timestamp {
    if constexpr (requires { one.start_ts; }) {
      return one.start_ts;
    } else {
      return 0;
    }
  };
  return std::visit(of_one, operation);
}

}  // namespace

// ---- loading ------------------------------------------------------------------------------------------------

Workspace::Workspace(const Operation& operation, Cost budget)
    : start_ts_(start_ts_of(operation)),
      has_budget_(budget != kUnlimitedCost),
      meter_({.bytes = has_budget_ ? budget.bytes + size_bytes_of(operation) : kBytesWithoutBudget}) {
  std::vector<ByteView> plain = keys_of(operation);
  std::ranges::sort(plain);
  plain.erase(std::unique(plain.begin(), plain.end()), plain.end());
  keys_.reserve(plain.size());
  for (const ByteView key : plain) {
    keys_.push_back({encode_key(key), key});
  }
  if (const auto* removal = std::get_if<RemoveGarbage>(&operation)) {
    for (const Buffer& record : removal->records) {
      if (encoded_key_size(record.view()) == record.size()) {
        keys_.push_back({std::string(record.view())});
      }
    }
  }
  const auto* locking = std::get_if<PessimisticLock>(&operation);
  loads_values_ = locking != nullptr && locking->returns_values;
  want_head();
}

bool Workspace::exceeds_budget(std::uint64_t reply_bytes) const {
  return has_budget_ ? meter_.is_exceeded({.bytes = reply_bytes})
                     : meter_.is_exceeded() || reply_bytes > kBytesWithoutBudget;
}

void Workspace::want(RecordKind kind, Timestamp ts) {
  wanted_kind_ = kind;
  wanted_ = encode_record_key({keys_[loading_].encoded, kind, ts});
}

void Workspace::want_head() {
  wanted_.clear();
  if (loading_ < keys_.size() && !exceeds_budget()) {
    want(RecordKind::head, 0);
  }
}

void Workspace::load(std::optional<Buffer> record) {
  Key& key = keys_[loading_];
  Head& head = key.head;
  if (record && wanted_kind_ == RecordKind::head) {
    key.record = *record;
    std::optional<Head> decoded = decode_head(key.record.view());
    QUORATE_ASSERT(decoded.has_value(), "the record of a head is readable", key.record.size());
    head = std::move(*decoded);
    charge(kBytesOfASecondary * head.secondaries.size());
    key.locked_by = head.lock ? head.lock->start_ts : 0;
    key.value = key.record.slice_of(head.present.value.bytes);
    if (start_ts_ != 0 && head.last.start_ts == start_ts_) {
      key.outcome = head.last.commit_ts;
    }
  } else if (record && wanted_kind_ == RecordKind::outcome) {
    key.outcome = decode_timestamp(record->view());
    QUORATE_ASSERT(key.outcome.has_value(), "the record of an outcome is readable", record->size());
  } else if (wanted_kind_ == RecordKind::value) {
    QUORATE_ASSERT(record.has_value(), "a large value has its record", head.present.start_ts);
    key.value = *record;
  }
  meter_.charge({.bytes = record ? record->size() : 0});

  const bool may_have_ended = start_ts_ != 0 && start_ts_ <= head.decided_ts && !head.is_locked_by(start_ts_);
  if (wanted_kind_ < RecordKind::outcome && !key.outcome && may_have_ended) {
    want(RecordKind::outcome, start_ts_);
  } else if (wanted_kind_ < RecordKind::value && loads_values_ && head.present.value.is_large()) {
    want(RecordKind::value, head.present.start_ts);
  } else {
    ++loading_;
    want_head();
  }
}

std::vector<ByteView> Workspace::wanted_later(std::size_t max) const {
  std::vector<ByteView> heads;
  for (std::size_t i = loading_ + 1; i < keys_.size() && heads.size() < max; ++i) {
    heads.emplace_back(keys_[i].encoded);
  }
  return heads;
}

// ---- changing -----------------------------------------------------------------------------------------------

Workspace::Key& Workspace::at(const Buffer& plain) {
  return *std::ranges::lower_bound(keys_, plain.view(), {}, &Key::plain);
}

void Workspace::put(const RecordKey& key, Buffer record) {
  charge(key.encoded.size() + record.size());
  changes_.push_back({encode_record_key(key), std::move(record)});
}

void Workspace::put_outcome(Key& key, const Outcome& outcome) {
  put({key.encoded, RecordKind::outcome, outcome.start_ts}, Buffer::adopt(encode_timestamp(outcome.commit_ts)));
  garbage_from_ = earlier_of(garbage_from_, garbage_from(outcome));
  key.head.decided_ts = std::max(key.head.decided_ts, outcome.start_ts);
}

void Workspace::lock(Key& key, const Lock& lock, ByteView primary, const Buffer& value) {
  Head& head = key.head;
  head.lock = lock;
  head.primary = primary;
  head.pending = {value.size(), value.view()};
  if (head.pending.is_large()) {
    head.pending.bytes = {};
    put({key.encoded, RecordKind::value, lock.start_ts}, value);
  }
  key.is_changed = true;
}

void Workspace::unlock(Key& key) {
  Head& head = key.head;
  if (head.pending.is_large()) {
    std::string record_key = encode_record_key({key.encoded, RecordKind::value, head.lock->start_ts});
    const std::uint64_t bytes = record_key.size() + head.pending.size;
    changes_.push_back({std::move(record_key), std::nullopt, bytes});
  }
  head.lock.reset();
  head.primary = {};
  head.secondaries.clear();
  head.pending = {};
  key.is_changed = true;
}

void Workspace::commit(Key& key, Timestamp commit_ts) {
  Head& head = key.head;
  // std::max keeps a key's versions in order even if a client resolves a lock with a wrong timestamp.
  const Outcome now{head.lock->start_ts, std::max(commit_ts, head.last.commit_ts + 1)};
  if (head.lock->kind != Lock::Kind::lock) {
    if (head.exists()) {
      put({key.encoded, RecordKind::version, now.commit_ts}, Buffer::adopt(encode_version(head.present)));
      garbage_from_ = earlier_of(garbage_from_, now.commit_ts);
      head.replaced_ts = now.commit_ts;
    }
    head.present = head.lock->kind == Lock::Kind::put ? Version{now.start_ts, now.commit_ts, head.pending} : Version();
  }
  if (head.last.commit_ts != 0) {
    put_outcome(key, head.last);
  }
  head.last = now;
  head.pending = {};
  unlock(key);
}

void Workspace::roll_back(Key& key, Timestamp start_ts) {
  if (key.head.is_locked_by(start_ts)) {
    unlock(key);
  }
  put_outcome(key, {start_ts, 0});
  key.is_changed = true;
}

void Workspace::erase_head(Key& key) {
  key.head = {};
  key.is_changed = true;
}

void Workspace::write_head(const Key& key, GcState& gc_state) {
  const Head& head = key.head;
  const std::uint64_t former_bytes = key.record.empty() ? 0 : key.encoded.size() + key.record.size();
  if (head.is_empty()) {
    changes_.push_back({key.encoded, std::nullopt, former_bytes});
  } else {
    changes_.push_back({key.encoded, Buffer::adopt(encode_head(head)), former_bytes});
    charge(2 * key.encoded.size() + changes_.back().record->size());  // the lock record repeats the key
    gc_state.add_garbage(garbage_from(head));
  }
  const Timestamp locked_by = head.lock ? head.lock->start_ts : 0;
  if (locked_by == key.locked_by) {
    return;
  }
  Change& change = changes_.emplace_back(Change{encode_record_key({key.encoded, RecordKind::lock})});
  if (key.locked_by != 0) {
    change.former_bytes = change.key.size() + encode_timestamp(key.locked_by).size();
    gc_state.remove_lock();
  }
  if (locked_by != 0) {
    change.record = Buffer::adopt(encode_timestamp(locked_by));
    gc_state.add_lock(locked_by);
  }
}

std::vector<Change> Workspace::take_changes(GcState& gc_state) {
  for (const Key& key : keys_) {
    if (key.is_changed && !exceeds_budget()) {
      write_head(key, gc_state);
    }
  }
  gc_state.add_garbage(garbage_from_);
  return std::move(changes_);
}

}  // namespace quorate::ranges::mvcc
