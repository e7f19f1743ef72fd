#include "etcd/service/lease_messages.h"

#include <chrono>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"

namespace quorate::etcd {
namespace {

constexpr std::uint32_t kTtlField = 3;
constexpr std::uint32_t kLeaseKeysField = 5;
constexpr std::uint32_t kLeaseCallerField = 1000;  // far above the field numbers of etcd's requests

std::int64_t seconds_of(std::chrono::milliseconds time) {
  return std::chrono::duration_cast<std::chrono::seconds>(time).count();
}

}  // namespace

std::optional<LeaseQuery> read_lease_query(ByteView bytes) {
  LeaseQuery query;
  codec::FieldReader fields(bytes);
  while (fields.next()) {
    if (fields.is_varint(1)) {
      query.id = fields.int64();
    } else if (fields.is_varint(2)) {
      query.keys = fields.boolean();
    } else if (fields.is_bytes(kLeaseCallerField)) {
      query.caller = auth::read_caller(fields.bytes());
    }
  }
  return fields.ok() ? std::optional(query) : std::nullopt;
}

Buffer encode_lease_query(const LeaseQuery& query) {
  return codec::FieldWriter()
      .number_if_set(1, query.id)
      .number_if_set(2, query.keys)
      .bytes(kLeaseCallerField, auth::encode_caller(query.caller))
      .take_buffer();
}

Buffer keep_alive_reply(std::int64_t id, const service::LeaseExpiryTimes::View& times) {
  return codec::FieldWriter().number_if_set(2, id).number_if_set(kTtlField, seconds_of(times.ttl)).take_buffer();
}

Buffer time_to_live_reply(std::int64_t id, const service::LeaseExpiryTimes::View& times, std::span<const Buffer> keys) {
  const bool is_unknown = times.state == service::LeaseExpiryTimes::State::unknown;
  codec::FieldWriter out;
  out.number_if_set(2, id);
  out.number_if_set(kTtlField, is_unknown ? -1 : seconds_of(times.remaining));
  out.number_if_set(4, seconds_of(times.ttl));
  for (const Buffer& key : keys) {
    out.bytes(kLeaseKeysField, key.view());
  }
  return out.take_buffer();
}

std::vector<ByteView> keys_in_time_to_live_reply(ByteView reply) {
  std::vector<ByteView> keys;
  for (codec::FieldReader fields(reply); fields.next();) {
    if (fields.is_bytes(kLeaseKeysField)) {
      keys.push_back(fields.bytes());
    }
  }
  return keys;
}

std::int64_t id_in_time_to_live_reply(ByteView reply) {
  std::int64_t id = 0;
  (void)codec::read_fields<2>(reply, id);
  return id;
}

Buffer lease_list_reply(std::span<const std::int64_t> ids) {
  codec::FieldWriter out;
  for (const std::int64_t id : ids) {
    out.bytes(2, codec::FieldWriter().number_if_set(1, id).take());
  }
  return out.take_buffer();
}

}  // namespace quorate::etcd
