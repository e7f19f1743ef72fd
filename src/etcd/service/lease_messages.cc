#include "etcd/service/lease_messages.h"

#include <chrono>
#include <string>

#include "codec/proto_fields.h"
#include "codec/varint.h"

namespace quorate::service {
namespace {

constexpr std::uint32_t kTtlField = 3;
constexpr std::uint32_t kLeaseKeysField = 5;
constexpr std::uint32_t kLeaseCallerField = 1000;  // far from the fields of etcd's requests

void append_number(std::string& out, std::uint32_t field, std::int64_t value) {
  if (value != 0) {
    codec::append_varint(out, field << 3);
    codec::append_varint(out, static_cast<std::uint64_t>(value));
  }
}

void append_sized(std::string& out, std::uint32_t field, ByteView bytes) {
  codec::append_varint(out, field << 3 | 2U);
  codec::append_varint(out, bytes.size());
  out.append(bytes);
}

std::int64_t seconds_of(std::chrono::milliseconds time) {
  return std::chrono::duration_cast<std::chrono::seconds>(time).count();
}

}  // namespace

std::optional<LeaseQuestion> read_lease_question(ByteView bytes) {
  LeaseQuestion question;
  codec::FieldReader fields(bytes);
  while (fields.next()) {
    if (fields.is_varint(1)) {
      question.id = fields.int64();
    } else if (fields.is_varint(2)) {
      question.keys = fields.boolean();
    } else if (fields.is_bytes(kLeaseCallerField)) {
      question.caller = auth::read_caller(fields.bytes());
    }
  }
  return fields.ok() ? std::optional(question) : std::nullopt;
}

Buffer encode_lease_question(const LeaseQuestion& question) {
  std::string out;
  append_number(out, 1, question.id);
  append_number(out, 2, question.keys ? 1 : 0);
  append_sized(out, kLeaseCallerField, auth::encode_caller(question.caller));
  return Buffer::adopt(std::move(out));
}

Buffer keep_alive_reply(std::int64_t id, const ExpiryTimes::View& times) {
  std::string out;
  append_number(out, 2, id);
  append_number(out, kTtlField, seconds_of(times.ttl));
  return Buffer::adopt(std::move(out));
}

Buffer time_to_live_reply(std::int64_t id, const ExpiryTimes::View& times, std::span<const Buffer> keys) {
  const bool is_unknown = times.state == ExpiryTimes::State::unknown;
  std::string out;
  append_number(out, 2, id);
  append_number(out, kTtlField, is_unknown ? -1 : seconds_of(times.remaining));
  append_number(out, 4, seconds_of(times.ttl));
  for (const Buffer& key : keys) {
    append_sized(out, kLeaseKeysField, key.view());
  }
  return Buffer::adopt(std::move(out));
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

Buffer lease_list_reply(std::span<const std::int64_t> ids) {
  std::string out;
  for (const std::int64_t id : ids) {
    const std::size_t size = id == 0 ? 0 : 1 + codec::varint_size(static_cast<std::uint64_t>(id));
    codec::append_varint(out, 2U << 3 | 2U);
    codec::append_varint(out, size);
    append_number(out, 1, id);
  }
  return Buffer::adopt(std::move(out));
}

}  // namespace quorate::service
