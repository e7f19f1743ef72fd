#include "etcd/wire/reply.h"

#include <utility>

#include "base/assert.h"
#include "codec/proto_fields.h"
#include "codec/varint.h"
#include "etcd/wire/field_numbers.h"

namespace quorate::etcd::wire {
namespace {

constexpr std::uint64_t u64(std::int64_t value) { return static_cast<std::uint64_t>(value); }

// Every field number here is below 16, so a tag is one byte.
constexpr std::size_t number_size(std::int64_t value) { return value == 0 ? 0 : 1 + codec::varint_size(u64(value)); }
constexpr std::size_t message_size(std::size_t size) { return 1 + codec::varint_size(size) + size; }
constexpr std::size_t bytes_size(std::size_t size) { return size == 0 ? 0 : message_size(size); }

char* put_number(char* to, std::uint32_t field, std::int64_t value) {
  if (value == 0) {
    return to;
  }
  *to++ = static_cast<char>(field << 3);
  return codec::store_varint(to, u64(value));
}

char* put_head(char* to, std::uint32_t field, std::size_t size) {
  *to++ = static_cast<char>(field << 3 | 2U);
  return codec::store_varint(to, size);
}

/// Writes a nested message, even an empty one, because protobuf distinguishes an empty message from an absent one.
char* put_message(char* to, std::uint32_t field, ByteView bytes) {
  to = put_head(to, field, bytes.size());
  if (!bytes.empty()) {
    std::memcpy(to, bytes.data(), bytes.size());
  }
  return to + bytes.size();
}

char* put_bytes(char* to, std::uint32_t field, ByteView bytes) {
  return bytes.empty() ? to : put_message(to, field, bytes);
}

std::size_t fields_size(const RangeFields& fields) {
  std::size_t size = (fields.more ? 2 : 0) + number_size(fields.count);
  for (ByteView kv : fields.kvs) {
    size += message_size(kv.size());
  }
  return size;
}

char* put_fields(char* to, const RangeFields& fields) {
  using Field = numbers::RangeResponse;
  for (ByteView kv : fields.kvs) {
    to = put_message(to, Field::kKvs, kv);
  }
  to = put_number(to, Field::kMore, fields.more ? 1 : 0);
  return put_number(to, Field::kCount, fields.count);
}

std::size_t fields_size(const DeleteRangeFields& fields) {
  std::size_t size = number_size(fields.deleted);
  for (ByteView kv : fields.prev_kvs) {
    size += message_size(kv.size());
  }
  return size;
}

char* put_fields(char* to, const DeleteRangeFields& fields) {
  using Field = numbers::DeleteRangeResponse;
  to = put_number(to, Field::kDeleted, fields.deleted);
  for (ByteView kv : fields.prev_kvs) {
    to = put_message(to, Field::kPrevKvs, kv);
  }
  return to;
}

/// One block of exactly `size` bytes, filled by `write`.
template <class Write>
Buffer make_block(std::size_t size, Write write) {
  if (size == 0) {
    return {};
  }
  std::shared_ptr<char[]> block = std::make_shared_for_overwrite<char[]>(size);
  write(block.get());
  const ByteView view(block.get(), size);
  return Buffer::share(std::move(block), view);
}

}  // namespace

std::size_t key_value_size(const KeyValue& kv) {
  return bytes_size(kv.key.size()) + number_size(kv.create_revision) + number_size(kv.mod_revision) +
         number_size(kv.version) + bytes_size(kv.value.size()) + number_size(kv.lease);
}

char* write_key_value(char* to, const KeyValue& kv) {
  using Field = numbers::KeyValue;
  to = put_bytes(to, Field::kKey, kv.key);
  to = put_number(to, Field::kCreateRevision, kv.create_revision);
  to = put_number(to, Field::kModRevision, kv.mod_revision);
  to = put_number(to, Field::kVersion, kv.version);
  to = put_bytes(to, Field::kValue, kv.value);
  return put_number(to, Field::kLease, kv.lease);
}

bool read_key_value(ByteView bytes, KeyValue& out) {
  using Field = numbers::KeyValue;
  out = KeyValue{};
  return codec::read_fields<Field::kKey, Field::kCreateRevision, Field::kModRevision, Field::kVersion, Field::kValue,
                            Field::kLease>(bytes, out.key, out.create_revision, out.mod_revision, out.version,
                                           out.value, out.lease);
}

Buffer encode_reply(const RangeFields& fields) {
  return make_block(fields_size(fields), [&fields](char* to) { put_fields(to, fields); });
}

Buffer encode_reply(const DeleteRangeFields& fields) {
  return make_block(fields_size(fields), [&fields](char* to) { put_fields(to, fields); });
}

Buffer encode_put_reply(ByteView prev_kv) {
  return make_block(bytes_size(prev_kv.size()),
                    [prev_kv](char* to) { put_bytes(to, numbers::PutResponse::kPrevKv, prev_kv); });
}

Buffer encode_lease_grant_reply(std::int64_t id, std::int64_t ttl) {
  return make_block(number_size(id) + number_size(ttl), [id, ttl](char* to) {
    put_number(put_number(to, numbers::LeaseGrantResponse::kId, id), numbers::LeaseGrantResponse::kTtl, ttl);
  });
}

Buffer encode_hash_kv_reply(std::uint32_t hash, std::int64_t compact_revision, std::int64_t hash_revision) {
  return make_block(number_size(hash) + number_size(compact_revision) + number_size(hash_revision), [=](char* to) {
    put_number(put_number(put_number(to, numbers::HashKVResponse::kHash, hash),
                          numbers::HashKVResponse::kCompactRevision, compact_revision),
               numbers::HashKVResponse::kHashRevision, hash_revision);
  });
}

Buffer encode_alarm_reply(std::span<const AlarmMember> alarms) {
  const auto body_size = [](const AlarmMember& alarm) {
    return number_size(static_cast<std::int64_t>(alarm.member)) + number_size(alarm.alarm);
  };
  std::size_t size = 0;
  for (const AlarmMember& alarm : alarms) {
    size += message_size(body_size(alarm));
  }
  return make_block(size, [&](char* to) {
    for (const AlarmMember& alarm : alarms) {
      to = put_head(to, numbers::AlarmResponse::kAlarms, body_size(alarm));
      to = put_number(put_number(to, numbers::AlarmMember::kMemberId, static_cast<std::int64_t>(alarm.member)),
                      numbers::AlarmMember::kAlarm, alarm.alarm);
    }
  });
}

/// Writes the start of one ResponseOp, up to and including its response header. `member` is its field number in the
/// oneof, and `size` is the size of the fields that follow the header.
void TxnReplyWriter::add_head(std::uint32_t member, std::int64_t revision, std::size_t size) {
  const std::size_t header = number_size(revision);
  const std::size_t response = message_size(header) + size;
  const std::size_t op = message_size(response);
  const std::size_t start = responses_.size();
  responses_.resize(start + message_size(op) - size);
  char* to = put_head(responses_.data() + start, numbers::TxnResponse::kResponses, op);
  to = put_head(to, member, response);
  to = put_head(to, numbers::RangeResponse::kHeader, header);  // the same in all responses
  put_number(to, numbers::ResponseHeader::kRevision, revision);
}

template <class Write>
void TxnReplyWriter::add_response(std::uint32_t member, std::int64_t revision, std::size_t size, Write write) {
  if (responses_.size() > kReplyChunkBytes) {
    chunks_.push_back(Buffer::adopt(std::exchange(responses_, {})));
  }
  add_head(member, revision, size);
  responses_.resize(responses_.size() + size);
  write(responses_.data() + responses_.size() - size);
}

void TxnReplyWriter::add_chunks(std::uint32_t member, std::int64_t revision, std::span<const Buffer> chunks) {
  std::size_t size = 0;
  for (const Buffer& chunk : chunks) {
    size += chunk.size();
  }
  add_head(member, revision, size);
  chunks_.push_back(Buffer::adopt(std::exchange(responses_, {})));
  chunks_.insert(chunks_.end(), chunks.begin(), chunks.end());
}

void TxnReplyWriter::add(const RangeFields& fields, std::int64_t revision) {
  add_response(numbers::ResponseOp::kResponseRange, revision, fields_size(fields),
               [&fields](char* to) { put_fields(to, fields); });
}

void TxnReplyWriter::add(const DeleteRangeFields& fields, std::int64_t revision) {
  add_response(numbers::ResponseOp::kResponseDeleteRange, revision, fields_size(fields),
               [&fields](char* to) { put_fields(to, fields); });
}

void TxnReplyWriter::add_put(ByteView prev_kv, std::int64_t revision) {
  add_response(numbers::ResponseOp::kResponsePut, revision, bytes_size(prev_kv.size()),
               [prev_kv](char* to) { put_bytes(to, numbers::PutResponse::kPrevKv, prev_kv); });
}

void TxnReplyWriter::add_txn(const TxnReplyWriter& nested, bool succeeded) {
  if (nested.is_large()) {
    add_chunks(numbers::ResponseOp::kResponseTxn, 0, nested.finish_in_chunks(succeeded));
    return;
  }
  add_response(numbers::ResponseOp::kResponseTxn, 0, (succeeded ? 2 : 0) + nested.responses_.size(),
               [&nested, succeeded](char* to) {
                 to = put_number(to, numbers::TxnResponse::kSucceeded, succeeded ? 1 : 0);
                 if (!nested.responses_.empty()) {
                   std::memcpy(to, nested.responses_.data(), nested.responses_.size());
                 }
               });
}

void TxnReplyWriter::add_none() { responses_.append("\x1A\0", 2); }

std::vector<Buffer> TxnReplyWriter::finish_in_chunks(bool succeeded) const {
  std::vector<Buffer> all{TxnReplyWriter().finish(succeeded)};
  all.insert(all.end(), chunks_.begin(), chunks_.end());
  all.push_back(Buffer::copy_of(responses_));
  return all;
}

Buffer TxnReplyWriter::finish(bool succeeded) const {
  QUORATE_ASSERT(!is_large(), "a large response is finished in chunks", chunks_.size());
  return make_block((succeeded ? 2 : 0) + responses_.size(), [this, succeeded](char* to) {
    to = put_number(to, numbers::TxnResponse::kSucceeded, succeeded ? 1 : 0);
    if (!responses_.empty()) {
      std::memcpy(to, responses_.data(), responses_.size());
    }
  });
}

}  // namespace quorate::etcd::wire
