#pragma once
// The encoding of the store's records. See docs/internals/formats/records.md.
//
// Invariants:
//   1. Keys begin with (group, generation) and the kind. Numbers in keys are big-endian, so that records are ordered by
//      revision.
//   2. A revision's value is one flag byte and the encoded mvccpb.KeyValue, as in etcd. Responses and hashes copy it
//      unchanged.
// Pure functions.

#include <array>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "etcd/auth/auth_state.h"
#include "etcd/store/index/key_entry.h"
#include "etcd/wire/reply.h"
#include "group/state_machine/state_machine.h"

namespace quorate::etcd::store {

enum class RecordKind : std::uint8_t {
  meta = 0x01,
  lease = 0x02,
  alarm = 0x03,
  member = 0x04,
  member_urls = 0x05,
  version = 0x06,
  auth = 0x07,
  user = 0x08,
  role = 0x09,
  standby = 0x0A,
  lease_fence = 0x0B,
  revision = 0x10
};

/// True for the record kinds that a version may skip if it does not know them. Any other unknown kind prevents startup.
[[nodiscard]] constexpr bool is_skipped_if_unknown(RecordKind kind) { return static_cast<std::uint8_t>(kind) >= 0x80; }

using group::kSpaceBytes;
/// A revision record's key: the group and generation prefix, the kind (1 byte), the main revision (8) and the
/// sub-revision (4).
inline constexpr std::size_t kRevisionKeyBytes = kSpaceBytes + 1 + 12;
using RevisionKey = std::array<char, kRevisionKeyBytes>;

inline constexpr unsigned char kTombstoneFlag = 1;
inline constexpr unsigned char kLastFlag = 2;  ///< marks the last change of a main revision

/// The size of the encoded KeyValue in a revision record: all but the record's key and its byte of flags.
[[nodiscard]] constexpr std::size_t pair_size_of(std::size_t record_bytes) {
  return record_bytes - kRevisionKeyBytes - 1;
}

/// The content of the meta record. All other records are complete up to the command at `applied`.
struct Meta {
  LogIndex applied;
  std::int64_t revision = 1;
  std::int64_t compact_revision = -1;
};

/// Builds the storage engine keys for one group's records.
class RecordKeys {
 public:
  explicit RecordKeys(group::RecordSpace space);

  [[nodiscard]] Buffer meta() const { return make(RecordKind::meta, {}); }
  [[nodiscard]] Buffer lease(std::int64_t id) const;
  [[nodiscard]] Buffer lease_fence() const { return make(RecordKind::lease_fence, {}); }
  [[nodiscard]] Buffer alarm(std::uint64_t member, std::int32_t type) const;
  [[nodiscard]] Buffer member(NodeId member) const;
  [[nodiscard]] Buffer member_urls(NodeId member) const;
  [[nodiscard]] Buffer version() const { return make(RecordKind::version, {}); }
  [[nodiscard]] Buffer standby() const { return make(RecordKind::standby, {}); }
  /// The key of an auth record. `name` is the name of the user or role, and empty for the status record.
  [[nodiscard]] Buffer auth(auth::ChangedRecord::Kind kind, ByteView name) const;
  [[nodiscard]] RevisionKey revision(Revision at) const;
  /// The inverse of revision().
  [[nodiscard]] static Revision revision_in(ByteView key);
  /// The prefix of all revisions.
  [[nodiscard]] Buffer revisions() const { return make(RecordKind::revision, {}); }

 private:
  [[nodiscard]] Buffer make(RecordKind kind, ByteView rest) const;
  [[nodiscard]] Buffer of_member(RecordKind kind, NodeId member) const;
  std::array<char, kSpaceBytes> space_{};
};

/// A revision's record while its command is being applied: key and value in one block.
class NewRecord {
 public:
  /// Encodes the record for one revision of a key. For a tombstone, `kv` has only the key set.
  [[nodiscard]] static NewRecord make(const RevisionKey& key, const wire::KeyValue& kv, bool tombstone);

  void mark_last() { block_[kRevisionKeyBytes] = static_cast<char>(block_[kRevisionKeyBytes] | kLastFlag); }
  [[nodiscard]] ByteView key_value() const { return all_.substr(kRevisionKeyBytes + 1); }
  [[nodiscard]] std::size_t size_bytes() const { return all_.size(); }
  /// The user's key and value inside the record.
  [[nodiscard]] ByteView user_key() const { return all_.substr(key_offset_, key_size_); }
  [[nodiscard]] ByteView user_value() const { return all_.substr(value_offset_, value_size_); }
  /// Returns a Buffer that shares the record's memory. Afterwards only mark_last() may modify the record, and only
  /// before anyone has read its flags through that Buffer.
  [[nodiscard]] Buffer buffer() const { return Buffer::share(block_, all_); }

 private:
  std::shared_ptr<char[]> block_;
  ByteView all_;
  std::size_t key_offset_ = 0;
  std::size_t key_size_ = 0;
  std::size_t value_offset_ = 0;
  std::size_t value_size_ = 0;
};

/// A revision's value, decoded.
struct RecordView {
  bool tombstone = false;
  bool last = false;
  ByteView key_value;  ///< the encoded KeyValue
  wire::KeyValue kv;   ///< `key_value`, decoded
};
[[nodiscard]] Result<RecordView> read_record(ByteView value);
/// Decodes a record that recovery or a command has already checked.
[[nodiscard]] RecordView view_of(const Buffer& record);
/// The encoded KeyValue of a record; empty if `record` is empty.
[[nodiscard]] inline ByteView pair_of(const Buffer& record) {
  return record.empty() ? ByteView() : record.view().substr(1);
}

/// A revision's key as etcd stores and hashes it: main, '_', sub, both numbers big-endian, and 't' for a tombstone.
class EtcdRevisionKey {
 public:
  EtcdRevisionKey(Revision at, bool tombstone);
  [[nodiscard]] ByteView view() const { return {bytes_.data(), size_}; }

  struct Parts {
    Revision at;
    bool tombstone = false;
  };
  /// Returns nullopt if `key` is not in etcd's format, or its sub-revision is too large for this store's record keys.
  [[nodiscard]] static std::optional<Parts> parse(ByteView key);

 private:
  std::array<char, 18> bytes_;
  std::size_t size_;
};

/// Encodes the meta record. `index_head` identifies the saved key index that matches the records
/// (index/saved_format.h), or is empty if there is none.
[[nodiscard]] Buffer encode_meta(const Meta& meta, ByteView index_head = {});
[[nodiscard]] Result<Meta> decode_meta(ByteView value, ByteView* index_head = nullptr);
[[nodiscard]] Buffer encode_lease(std::int64_t granted_ttl, std::uint64_t idle_ms = 0);
/// Decodes a lease's record, and returns its granted TTL.
[[nodiscard]] Result<std::int64_t> decode_lease(ByteView value, std::uint64_t* idle_ms = nullptr);
[[nodiscard]] Buffer encode_lease_fence(Term fence);
[[nodiscard]] Status decode_lease_fence(ByteView value, Term& fence);
/// Validates an alarm's record. There is nothing to decode: the record's presence means that the alarm is active.
[[nodiscard]] Status check_alarm(ByteView value);

}  // namespace quorate::etcd::store
