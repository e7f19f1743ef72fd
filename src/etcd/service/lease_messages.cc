#include "etcd/service/lease_messages.h"

#include <chrono>

#include "codec/field_writer.h"
#include "codec/proto_fields.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd {
namespace {

constexpr std::uint32_t kLeaseCallerField = 1000;  // far above the field numbers of etcd's requests

std::int64_t seconds_of(std::chrono::milliseconds time) {
  return std::chrono::duration_cast<std::chrono::seconds>(time).count();
}

}  // namespace

std::optional<LeaseQuery> read_lease_query(ByteView bytes) {
  LeaseQuery query;
  codec::FieldReader fields(bytes);
  while (fields.next()) {
    if (fields.is_varint(wire::numbers::LeaseTimeToLiveRequest::kId)) {
      query.id = fields.int64();
    } else if (fields.is_varint(wire::numbers::LeaseTimeToLiveRequest::kKeys)) {
      query.keys = fields.boolean();
    } else if (fields.is_bytes(kLeaseCallerField)) {
      query.caller = auth::read_caller(fields.bytes());
    }
  }
  return fields.ok() ? std::optional(query) : std::nullopt;
}

Buffer encode_lease_query(const LeaseQuery& query) {
  return codec::FieldWriter()
      .number_if_set(wire::numbers::LeaseTimeToLiveRequest::kId, query.id)
      .number_if_set(wire::numbers::LeaseTimeToLiveRequest::kKeys, query.keys)
      .bytes(kLeaseCallerField, auth::encode_caller(query.caller))
      .take_buffer();
}

Buffer keep_alive_reply(std::int64_t id, const service::LeaseExpiryTimes::View& times) {
  using Field = wire::numbers::LeaseKeepAliveResponse;
  return codec::FieldWriter()
      .number_if_set(Field::kId, id)
      .number_if_set(Field::kTtl, seconds_of(times.ttl))
      .take_buffer();
}

Buffer time_to_live_reply(std::int64_t id, const service::LeaseExpiryTimes::View& times, std::span<const Buffer> keys) {
  using Field = wire::numbers::LeaseTimeToLiveResponse;
  const bool is_unknown = times.state == service::LeaseExpiryTimes::State::unknown;
  codec::FieldWriter out;
  out.number_if_set(Field::kId, id);
  out.number_if_set(Field::kTtl, is_unknown ? -1 : seconds_of(times.remaining));
  out.number_if_set(Field::kGrantedTtl, seconds_of(times.ttl));
  for (const Buffer& key : keys) {
    out.bytes(Field::kKeys, key.view());
  }
  return out.take_buffer();
}

std::vector<ByteView> keys_in_time_to_live_reply(ByteView reply) {
  std::vector<ByteView> keys;
  for (codec::FieldReader fields(reply); fields.next();) {
    if (fields.is_bytes(wire::numbers::LeaseTimeToLiveResponse::kKeys)) {
      keys.push_back(fields.bytes());
    }
  }
  return keys;
}

std::int64_t id_in_time_to_live_reply(ByteView reply) {
  std::int64_t id = 0;
  (void)codec::read_fields<wire::numbers::LeaseTimeToLiveResponse::kId>(reply, id);
  return id;
}

Buffer lease_list_reply(std::span<const std::int64_t> ids) {
  codec::FieldWriter out;
  for (const std::int64_t id : ids) {
    out.bytes(wire::numbers::LeaseLeasesResponse::kLeases,
              codec::FieldWriter().number_if_set(wire::numbers::LeaseStatus::kId, id).take());
  }
  return out.take_buffer();
}

}  // namespace quorate::etcd
