// The encoders declared in request.h. They follow proto3: zero fields are omitted, and fields are in ascending order.
#include "codec/field_writer.h"
#include "etcd/wire/request.h"

namespace quorate::etcd::wire {

Buffer encode_request(const RangeRequest& request) {
  return codec::FieldWriter()
      .bytes_if_set(1, request.key)
      .bytes_if_set(2, request.range_end)
      .number_if_set(3, request.limit)
      .number_if_set(4, request.revision)
      .number_if_set(5, request.sort_order)
      .number_if_set(6, request.sort_target)
      .number_if_set(7, request.serializable)
      .number_if_set(8, request.keys_only)
      .number_if_set(9, request.count_only)
      .number_if_set(10, request.min_mod_revision)
      .number_if_set(11, request.max_mod_revision)
      .number_if_set(12, request.min_create_revision)
      .number_if_set(13, request.max_create_revision)
      .take_buffer();
}

Buffer encode_request(const PutRequest& request) {
  return codec::FieldWriter()
      .bytes_if_set(1, request.key)
      .bytes_if_set(2, request.value)
      .number_if_set(3, request.lease)
      .number_if_set(4, request.prev_kv)
      .number_if_set(5, request.ignore_value)
      .number_if_set(6, request.ignore_lease)
      .take_buffer();
}

Buffer encode_request(const DeleteRangeRequest& request) {
  return codec::FieldWriter()
      .bytes_if_set(1, request.key)
      .bytes_if_set(2, request.range_end)
      .number_if_set(3, request.prev_kv)
      .take_buffer();
}

Buffer encode_request(const CompactionRequest& request) {
  return codec::FieldWriter().number_if_set(1, request.revision).number_if_set(2, request.physical).take_buffer();
}

Buffer encode_request(const LeaseGrantRequest& request) {
  return codec::FieldWriter().number_if_set(1, request.ttl).number_if_set(2, request.id).take_buffer();
}

Buffer encode_request(const LeaseRevokeRequest& request) {
  return codec::FieldWriter().number_if_set(1, request.id).take_buffer();
}

Buffer encode_request(const AlarmRequest& request) {
  return codec::FieldWriter()
      .number_if_set(1, request.action)
      .number_if_set(2, request.member)
      .number_if_set(3, request.alarm)
      .take_buffer();
}

}  // namespace quorate::etcd::wire
