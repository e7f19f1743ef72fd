// The encoders declared in request.h. They follow proto3: zero fields are omitted, and fields are in ascending order.
#include "codec/field_writer.h"
#include "etcd/wire/field_numbers.h"
#include "etcd/wire/request.h"

namespace quorate::etcd::wire {

Buffer encode_request(const RangeRequest& request) {
  using Field = numbers::RangeRequest;
  return codec::FieldWriter()
      .bytes_if_set(Field::kKey, request.key)
      .bytes_if_set(Field::kRangeEnd, request.range_end)
      .number_if_set(Field::kLimit, request.limit)
      .number_if_set(Field::kRevision, request.revision)
      .number_if_set(Field::kSortOrder, request.sort_order)
      .number_if_set(Field::kSortTarget, request.sort_target)
      .number_if_set(Field::kSerializable, request.serializable)
      .number_if_set(Field::kKeysOnly, request.keys_only)
      .number_if_set(Field::kCountOnly, request.count_only)
      .number_if_set(Field::kMinModRevision, request.min_mod_revision)
      .number_if_set(Field::kMaxModRevision, request.max_mod_revision)
      .number_if_set(Field::kMinCreateRevision, request.min_create_revision)
      .number_if_set(Field::kMaxCreateRevision, request.max_create_revision)
      .take_buffer();
}

Buffer encode_request(const PutRequest& request) {
  using Field = numbers::PutRequest;
  return codec::FieldWriter()
      .bytes_if_set(Field::kKey, request.key)
      .bytes_if_set(Field::kValue, request.value)
      .number_if_set(Field::kLease, request.lease)
      .number_if_set(Field::kPrevKv, request.prev_kv)
      .number_if_set(Field::kIgnoreValue, request.ignore_value)
      .number_if_set(Field::kIgnoreLease, request.ignore_lease)
      .take_buffer();
}

Buffer encode_request(const DeleteRangeRequest& request) {
  using Field = numbers::DeleteRangeRequest;
  return codec::FieldWriter()
      .bytes_if_set(Field::kKey, request.key)
      .bytes_if_set(Field::kRangeEnd, request.range_end)
      .number_if_set(Field::kPrevKv, request.prev_kv)
      .take_buffer();
}

Buffer encode_request(const CompactionRequest& request) {
  using Field = numbers::CompactionRequest;
  return codec::FieldWriter()
      .number_if_set(Field::kRevision, request.revision)
      .number_if_set(Field::kPhysical, request.physical)
      .take_buffer();
}

Buffer encode_request(const LeaseGrantRequest& request) {
  using Field = numbers::LeaseGrantRequest;
  return codec::FieldWriter()
      .number_if_set(Field::kTtl, request.ttl)
      .number_if_set(Field::kId, request.id)
      .take_buffer();
}

Buffer encode_request(const LeaseRevokeRequest& request) {
  using Field = numbers::LeaseRevokeRequest;
  return codec::FieldWriter().number_if_set(Field::kId, request.id).take_buffer();
}

Buffer encode_request(const AlarmRequest& request) {
  using Field = numbers::AlarmRequest;
  return codec::FieldWriter()
      .number_if_set(Field::kAction, request.action)
      .number_if_set(Field::kMemberId, request.member)
      .number_if_set(Field::kAlarm, request.alarm)
      .take_buffer();
}

}  // namespace quorate::etcd::wire
