#pragma once
// Encodes the responses of etcd's key-value API without generated code. It computes the size first, then writes the
// bytes into one block.
//
// Invariants:
//   1. The bytes equal protobuf's (proto3: zero fields are omitted, and fields are in ascending order).
//   2. A response has no header (field 1); the frontend prepends it. Only the responses inside a transaction get their
//      headers here. Such a header holds only the revision, and is empty for a nested transaction.
// Key-value pairs are passed as encoded mvccpb.KeyValue messages, so the store's bytes are copied, not re-encoded.
// Pure; any thread.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace quorate::etcd::wire {

/// Approximate chunk size of a large response.
inline constexpr std::size_t kReplyChunkBytes = 1U << 20;

/// An mvccpb.KeyValue that does not own its key and value.
struct KeyValue {
  ByteView key;
  std::int64_t create_revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = 0;
  ByteView value;
  std::int64_t lease = 0;
};

[[nodiscard]] std::size_t key_value_size(const KeyValue& kv);
/// Writes exactly key_value_size() bytes; returns the first byte after them.
char* write_key_value(char* to, const KeyValue& kv);
[[nodiscard]] bool read_key_value(ByteView bytes, KeyValue& out);

/// RangeResponse without its header.
struct RangeFields {
  std::span<const ByteView> kvs;  ///< encoded KeyValues
  bool more = false;
  std::int64_t count = 0;
};
/// DeleteRangeResponse without its header.
struct DeleteRangeFields {
  std::int64_t deleted = 0;
  std::span<const ByteView> prev_kvs;
};

[[nodiscard]] Buffer encode_reply(const RangeFields& fields);
[[nodiscard]] Buffer encode_reply(const DeleteRangeFields& fields);
/// Encodes a PutResponse. An empty `prev_kv` is omitted.
[[nodiscard]] Buffer encode_put_reply(ByteView prev_kv);
[[nodiscard]] Buffer encode_lease_grant_reply(std::int64_t id, std::int64_t ttl);
[[nodiscard]] Buffer encode_hash_kv_reply(std::uint32_t hash, std::int64_t compact_revision,
                                          std::int64_t hash_revision);
struct AlarmMember {
  std::uint64_t member = 0;
  std::int32_t alarm = 0;
};
[[nodiscard]] Buffer encode_alarm_reply(std::span<const AlarmMember> alarms);

/// Builds a TxnResponse operation by operation. A nested transaction has a separate writer.
class TxnReplyWriter {
 public:
  void add(const RangeFields& fields, std::int64_t revision);
  void add(const DeleteRangeFields& fields, std::int64_t revision);
  void add_put(ByteView prev_kv, std::int64_t revision);
  void add_txn(const TxnReplyWriter& nested, bool succeeded);
  /// Adds an empty ResponseOp, for an operation that contains no request.
  void add_none();
  /// Adds a large response whose fields are already encoded. The chunks are not copied.
  void add_range(std::span<const Buffer> chunks, std::int64_t revision) { add_chunks(1, revision, chunks); }
  void add_deletion(std::span<const Buffer> chunks, std::int64_t revision) { add_chunks(3, revision, chunks); }

  /// True if the response is too large to be copied in one step. Use finish_in_chunks() in that case.
  [[nodiscard]] bool is_large() const { return !chunks_.empty(); }
  [[nodiscard]] Buffer finish(bool succeeded) const;
  [[nodiscard]] std::vector<Buffer> finish_in_chunks(bool succeeded) const;

 private:
  template <class Write>
  void add_response(std::uint32_t member, std::int64_t revision, std::size_t size, Write write);
  void add_head(std::uint32_t member, std::int64_t revision, std::size_t size);
  void add_chunks(std::uint32_t member, std::int64_t revision, std::span<const Buffer> chunks);

  std::vector<Buffer> chunks_;  ///< finished chunks of the response, which precede responses_
  std::string responses_;       ///< the encoded `responses` field (number 3), one element per operation
};

}  // namespace quorate::etcd::wire
