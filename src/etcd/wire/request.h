#pragma once
// Decodes the requests of etcd's v3 API that are written to the log. It reads the client's bytes in place, without
// allocating.
//
// Invariants:
//   1. A message is accepted if and only if protobuf's parser accepts it, except for nesting beyond kMaxMessageDepth.
//      Every field gets the value that protobuf gives it: the last value of a scalar wins, unknown fields are skipped,
//      a `oneof` keeps its last member, and repeated members of the same kind are merged.
//   2. Views point into the source.
//   3. Decoding time is linear in the source's size times the depth of nested transactions.
// Pure; any thread.

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "codec/proto_fields.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd::wire {

/// etcdserverpb.RangeRequest. Unknown enum values are kept as numbers.
struct RangeRequest {
  enum SortOrder : std::int32_t { none = 0, ascend = 1, descend = 2 };
  enum SortTarget : std::int32_t { by_key = 0, by_version = 1, by_create = 2, by_mod = 3, by_value = 4 };
  ByteView key;
  ByteView range_end;
  std::int64_t limit = 0;
  std::int64_t revision = 0;
  std::int32_t sort_order = none;
  std::int32_t sort_target = by_key;
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  std::int64_t min_mod_revision = 0;
  std::int64_t max_mod_revision = 0;
  std::int64_t min_create_revision = 0;
  std::int64_t max_create_revision = 0;
};

struct PutRequest {
  ByteView key;
  ByteView value;
  std::int64_t lease = 0;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};

struct DeleteRangeRequest {
  ByteView key;
  ByteView range_end;
  bool prev_kv = false;
};

struct CompareRequest {
  enum Result : std::int32_t { equal = 0, greater = 1, less = 2, not_equal = 3 };
  enum Target : std::int32_t { version = 0, create = 1, mod = 2, value = 3, lease = 4 };
  std::int32_t result = equal;
  std::int32_t target = version;
  ByteView key;
  ByteView range_end;
  /// Identifies which field of the `target_union` oneof is set, as a Target; -1 if none is. If it differs from
  /// `target`, the operand counts as missing.
  std::int32_t operand_of = -1;
  std::int64_t operand = 0;
  ByteView operand_value;
};

struct CompactionRequest {
  std::int64_t revision = 0;
  bool physical = false;
};

struct LeaseGrantRequest {
  std::int64_t ttl = 0;
  std::int64_t id = 0;
};

struct LeaseRevokeRequest {
  std::int64_t id = 0;
};

struct AlarmRequest {
  enum Action : std::int32_t { get = 0, activate = 1, deactivate = 2 };
  enum Type : std::int32_t { none = 0, no_space = 1, corrupt = 2 };
  std::int32_t action = get;
  std::uint64_t member = 0;
  std::int32_t alarm = none;
};

struct RequestOp;

/// Iterates over one repeated field of a transaction.
class TxnFields {
 public:
  TxnFields() = default;
  /// Iterates over the transaction's field number `wanted`. If `member` is 0, `source` is the encoded transaction.
  /// Otherwise `source` is an enclosing message that holds the transaction in its field number `member`. If that field
  /// occurs several times from `offset` on, the occurrences are merged, as protobuf requires.
  TxnFields(ByteView source, std::uint32_t member, std::size_t offset, std::uint32_t wanted);
  [[nodiscard]] bool next(CompareRequest& out);
  [[nodiscard]] bool next(RequestOp& out);
  /// Like next(), but does not decode the element.
  [[nodiscard]] bool next_bytes(ByteView& element);

 private:
  codec::FieldReader outer_;
  codec::FieldReader inner_;
  std::uint32_t member_ = 0;
  std::uint32_t wanted_ = 0;
};

/// A view of an etcdserverpb.TxnRequest that is known to be well-formed, including all nested transactions.
class TxnRequest {
 public:
  TxnRequest() = default;

  [[nodiscard]] TxnFields compares() const { return {source_, member_, offset_, numbers::TxnRequest::kCompare}; }
  [[nodiscard]] TxnFields success() const { return {source_, member_, offset_, numbers::TxnRequest::kSuccess}; }
  [[nodiscard]] TxnFields failure() const { return {source_, member_, offset_, numbers::TxnRequest::kFailure}; }
  /// The operations to run, given the result of the comparisons.
  [[nodiscard]] TxnFields branch(bool succeeded) const { return succeeded ? success() : failure(); }

  [[nodiscard]] std::size_t compare_count() const { return count(numbers::TxnRequest::kCompare); }
  [[nodiscard]] std::size_t success_count() const { return count(numbers::TxnRequest::kSuccess); }
  [[nodiscard]] std::size_t failure_count() const { return count(numbers::TxnRequest::kFailure); }

 private:
  friend bool read_request(ByteView bytes, TxnRequest& out);
  friend class TxnFields;
  TxnRequest(ByteView source, std::uint32_t member, std::size_t offset)
      : source_(source), member_(member), offset_(offset) {}
  [[nodiscard]] std::size_t count(std::uint32_t wanted) const;

  ByteView source_;
  std::uint32_t member_ = 0;
  std::size_t offset_ = 0;
};

/// One operation of a transaction; only the member named by `kind` is valid.
struct RequestOp {
  enum class Kind : std::uint8_t { none = 0, range = 1, put = 2, delete_range = 3, txn = 4 };
  Kind kind = Kind::none;
  RangeRequest range;
  PutRequest put;
  DeleteRangeRequest delete_range;
  TxnRequest txn;
};

// Each overload decodes a request. It returns false if the bytes are not a well-formed message; `out` is then
// undefined.
[[nodiscard]] bool read_request(ByteView bytes, RangeRequest& out);
[[nodiscard]] bool read_request(ByteView bytes, PutRequest& out);
[[nodiscard]] bool read_request(ByteView bytes, DeleteRangeRequest& out);
[[nodiscard]] bool read_request(ByteView bytes, TxnRequest& out);
[[nodiscard]] bool read_request(ByteView bytes, CompactionRequest& out);
[[nodiscard]] bool read_request(ByteView bytes, LeaseGrantRequest& out);
[[nodiscard]] bool read_request(ByteView bytes, LeaseRevokeRequest& out);
[[nodiscard]] bool read_request(ByteView bytes, AlarmRequest& out);

// Encoders for requests that a node builds itself, such as when the leader fills in fields. Tests use them too.
[[nodiscard]] Buffer encode_request(const RangeRequest& request);
[[nodiscard]] Buffer encode_request(const PutRequest& request);
[[nodiscard]] Buffer encode_request(const DeleteRangeRequest& request);
[[nodiscard]] Buffer encode_request(const CompactionRequest& request);
[[nodiscard]] Buffer encode_request(const LeaseGrantRequest& request);
[[nodiscard]] Buffer encode_request(const LeaseRevokeRequest& request);
[[nodiscard]] Buffer encode_request(const AlarmRequest& request);

}  // namespace quorate::etcd::wire
