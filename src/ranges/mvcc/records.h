#pragma once
// The records of one user key. The key of each begins with the encoded user key. Layout:
// docs/internals/formats/ranges.md.
//
//   head                    the lock, the present version and the last commit: all that a write or a fresh read needs
//   lock                    says that the head has a lock, so that a scan of locks need not read all heads
//   version, replaced_ts    an old version, under the timestamp of the commit that replaced or erased it
//   outcome, start_ts       how a transaction has ended on this key, unless it made the last commit
//   value, start_ts         a large value, so that heads and versions stay small
//
// Invariants:
//   1. A write needs only point lookups. A read at an old timestamp needs one seek, however many versions there are.
//   2. Each record tells by itself from which safe point on it is garbage. Garbage may be removed in any order.
// Pure functions. Decoded values point into the record.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "ranges/mvcc/reply.h"

namespace quorate::ranges::mvcc {

/// The byte after the encoded user key. A head has none.
enum class RecordKind : std::uint8_t { head = 0, lock = 1, version = 2, outcome = 3, value = 4 };

/// A longer value has a record of its own.
inline constexpr std::size_t kMaxInlineBytes = 1200;

struct RecordKey {
  ByteView encoded{};  ///< the user's key
  RecordKind kind = RecordKind::head;
  Timestamp ts = 0;
};
[[nodiscard]] std::string encode_record_key(const RecordKey& key);
/// Nothing if the bytes are malformed.
[[nodiscard]] std::optional<RecordKey> decode_record_key(ByteView bytes);

struct Value {
  std::uint64_t size = 0;
  ByteView bytes{};  ///< empty if it is large

  [[nodiscard]] bool is_large() const { return size > kMaxInlineBytes; }
};

struct Version {
  Timestamp start_ts = 0;
  Timestamp commit_ts = 0;  ///< 0: there is no version
  Value value{};
};

struct Head {
  std::optional<Lock> lock{};  ///< without its key and primary
  ByteView primary{};
  Value pending{};            ///< what the lock will put
  Version present{};          ///< none if the key is erased
  Outcome last{};             ///< the last commit, also of an erasure or a mere lock
  Timestamp replaced_ts = 0;  ///< that of the newest old version
  Timestamp decided_ts = 0;   ///< the record of an outcome never has a later start

  [[nodiscard]] bool exists() const { return present.commit_ts != 0; }
  [[nodiscard]] bool is_locked_by(Timestamp start_ts) const { return lock && lock->start_ts == start_ts; }
  /// True if it needs no record.
  [[nodiscard]] bool is_empty() const { return !lock && last.commit_ts == 0 && decided_ts == 0; }
  /// The lock for a reply. `key` is the user's.
  [[nodiscard]] Lock lock_on(ByteView key) const;
};

[[nodiscard]] std::string encode_head(const Head& head);
[[nodiscard]] std::optional<Head> decode_head(ByteView record);
[[nodiscard]] std::string encode_version(const Version& version);
[[nodiscard]] std::optional<Version> decode_version(ByteView record);
/// The record of a lock has its start timestamp. That of an outcome has the commit timestamp, or 0.
[[nodiscard]] std::string encode_timestamp(Timestamp ts);
[[nodiscard]] std::optional<Timestamp> decode_timestamp(ByteView record);

/// The lowest safe point at which the record may be removed; 0: never. A large value goes with its version.
[[nodiscard]] Timestamp garbage_from(const Head& head);
[[nodiscard]] Timestamp garbage_from(const Outcome& outcome);
/// Adds a record to one step of a pass: to its garbage, or to what it keeps. False if the record is malformed.
[[nodiscard]] bool classify_record(ByteView key, ByteView record, RemoveGarbage& step);

}  // namespace quorate::ranges::mvcc
