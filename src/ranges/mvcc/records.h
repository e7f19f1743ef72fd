#pragma once
// The records of one user key. Each record's key begins with the encoded user key, followed by the left column below.
// Layout: docs/internals/formats/ranges.md.
//
//   head                    the lock, the current version and the last commit: enough for a write or a current read
//   lock                    says that the head has a lock, so that a scan of locks need not read all heads
//   version, replaced_ts    an old version, under the timestamp of the commit that replaced or erased it
//   outcome, start_ts       how a transaction has ended on this key, unless it made the last commit
//   value, start_ts         a large value, so that heads and versions stay small
//
// Invariants:
//   1. A write needs only point lookups. A read at an old timestamp needs one seek, however many versions there are.
//   2. Each record alone determines the safe point at which it becomes garbage. Garbage may be removed in any order.
// Pure functions. Decoded values point into the record.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "ranges/mvcc/reply.h"

namespace quorate::ranges::mvcc {

/// The kind of a record: the key byte that follows the encoded user key. The key of a head record has no such byte.
enum class RecordKind : std::uint8_t { head = 0, lock = 1, version = 2, outcome = 3, value = 4 };

/// The maximum size of a value that is stored inline. A longer value gets its own record.
inline constexpr std::size_t kMaxInlineBytes = 1200;

struct RecordKey {
  ByteView encoded{};  ///< the encoded user key
  RecordKind kind = RecordKind::head;
  Timestamp ts = 0;
};
[[nodiscard]] std::string encode_record_key(const RecordKey& key);
/// Returns nullopt if the bytes are malformed.
[[nodiscard]] std::optional<RecordKey> decode_record_key(ByteView bytes);

struct Value {
  std::uint64_t size = 0;
  ByteView bytes{};  ///< empty if the value is large

  [[nodiscard]] bool is_large() const { return size > kMaxInlineBytes; }
};

struct Version {
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;  ///< 0: there is no version
  Value value{};
};

struct Head {
  std::optional<Lock> lock{};  ///< the key's lock, without any keys; lock_on() fills in Lock::key and Lock::primary
  ByteView primary{};
  std::vector<ByteView> secondaries{};  ///< only with the primary lock of an async commit
  Value pending{};                      ///< the value that the lock will write
  Version present{};                    ///< the current version; empty if the key is erased
  Outcome last{};                       ///< the last commit, including erasures and lock-only commits
  Timestamp replaced_ts = 0;            ///< commit timestamp of the last write that replaced or erased a version
  Timestamp decided_ts = 0;             ///< upper bound on the start timestamps of outcome records

  [[nodiscard]] bool exists() const { return present.commit_ts != 0; }
  [[nodiscard]] bool is_locked_by(Timestamp start_ts) const { return lock && lock->start_ts == start_ts; }
  /// True if this record holds no information, so it need not be stored.
  [[nodiscard]] bool is_empty() const { return !lock && last.commit_ts == 0 && decided_ts == 0; }
  /// Returns a copy of the lock with its key and primary filled in, for a reply. `key` is the plain user key.
  [[nodiscard]] Lock lock_on(ByteView key) const;
};

[[nodiscard]] std::string encode_head(const Head& head);
[[nodiscard]] std::optional<Head> decode_head(ByteView record);
[[nodiscard]] std::string encode_version(const Version& version);
[[nodiscard]] std::optional<Version> decode_version(ByteView record);
/// Encodes the value of a lock record (the start timestamp) or an outcome record (the commit timestamp; 0: rollback).
[[nodiscard]] std::string encode_timestamp(Timestamp ts);
[[nodiscard]] std::optional<Timestamp> decode_timestamp(ByteView record);

/// The lowest safe point at which the record may be removed; 0: never. A large value is removed with its version.
[[nodiscard]] Timestamp garbage_from(const Head& head);
[[nodiscard]] Timestamp garbage_from(const Outcome& outcome);
/// Decides whether a record is garbage, and notes the result in the GC batch `step`. False if the record is malformed.
[[nodiscard]] bool classify_record(ByteView key, ByteView record, RemoveGarbage& step);

}  // namespace quorate::ranges::mvcc
