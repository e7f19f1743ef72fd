#include "etcd/store/records/record.h"

#include <algorithm>
#include <limits>
#include <string>

#include "base/assert.h"
#include "codec/added_fields.h"
#include "codec/endian.h"
#include "codec/reader.h"
#include "codec/varint.h"
#include "codec/writer.h"

namespace quorate::etcd::store {
namespace {

constexpr std::uint8_t kFormatVersion = 1;
constexpr std::uint64_t kIndexHeadField = 1;
constexpr std::uint64_t kIdleTimeField = 1;

/// Checks the added fields at the end of a record's value.
Status finish_value(codec::Reader& in, const char* what, codec::AddedFields fields = {}) {
  if (fields.finish(in)) {
    return {};
  }
  const codec::UnknownField& unknown = fields.unknown();
  return unknown.is_present() ? fail(ErrorCode::newer_format, std::string(what) + " has " + unknown.text())
                              : fail(ErrorCode::corrupt, std::string(what) + " is not readable");
}

}  // namespace

RecordKeys::RecordKeys(group::RecordSpace space) {
  const Buffer first = space.first();
  std::ranges::copy(first.view(), space_.begin());
}

Buffer RecordKeys::make(RecordKind kind, ByteView rest) const {
  const char tag = static_cast<char>(kind);
  const ByteView parts[] = {{space_.data(), space_.size()}, {&tag, 1}, rest};
  return Buffer::concat(parts);
}

Buffer RecordKeys::lease(std::int64_t id) const {
  char raw[8];
  codec::store<std::endian::big>(raw, static_cast<std::uint64_t>(id));
  return make(RecordKind::lease, {raw, sizeof raw});
}

Buffer RecordKeys::alarm(std::uint64_t member, std::int32_t type) const {
  char raw[12];
  codec::store<std::endian::big>(raw, member);
  codec::store<std::endian::big>(raw + 8, static_cast<std::uint32_t>(type));
  return make(RecordKind::alarm, {raw, sizeof raw});
}

Buffer RecordKeys::member(NodeId member) const { return of_member(RecordKind::member, member); }

Buffer RecordKeys::member_urls(NodeId member) const { return of_member(RecordKind::member_urls, member); }

Buffer RecordKeys::auth(auth::ChangedRecord::Kind kind, ByteView name) const {
  using Kind = auth::ChangedRecord::Kind;
  if (kind == Kind::user) {
    return make(RecordKind::user, name);
  }
  return make(kind == Kind::role ? RecordKind::role : RecordKind::auth, name);
}

Buffer RecordKeys::of_member(RecordKind kind, NodeId member) const {
  char raw[8];
  codec::store<std::endian::big>(raw, member.value());
  return make(kind, {raw, sizeof raw});
}

RevisionKey RecordKeys::revision(Revision at) const {
  RevisionKey key;
  std::memcpy(key.data(), space_.data(), space_.size());
  key[kSpaceBytes] = static_cast<char>(RecordKind::revision);
  codec::store<std::endian::big>(key.data() + kSpaceBytes + 1, static_cast<std::uint64_t>(at.main));
  codec::store<std::endian::big>(key.data() + kSpaceBytes + 9, static_cast<std::uint32_t>(at.sub));
  return key;
}

Revision RecordKeys::revision_in(ByteView key) {
  return {static_cast<std::int64_t>(codec::load<std::uint64_t, std::endian::big>(key.data() + kSpaceBytes + 1)),
          codec::load<std::uint32_t, std::endian::big>(key.data() + kSpaceBytes + 9)};
}

RecordView view_of(const Buffer& record) {
  const Result<RecordView> view = read_record(record.view());
  QUORATE_ASSERT(view.has_value(), "a record of the engine is readable", record.size());
  return *view;
}

NewRecord NewRecord::make(const RevisionKey& key, const wire::KeyValue& kv, bool tombstone) {
  const std::size_t size = kRevisionKeyBytes + 1 + wire::key_value_size(kv);
  NewRecord record;
  record.block_ = std::make_shared_for_overwrite<char[]>(size);
  record.all_ = ByteView(record.block_.get(), size);
  std::memcpy(record.block_.get(), key.data(), key.size());
  record.block_[kRevisionKeyBytes] = static_cast<char>(tombstone ? kTombstoneFlag : 0);
  wire::write_key_value(record.block_.get() + kRevisionKeyBytes + 1, kv);
  record.key_offset_ = kRevisionKeyBytes + 2 + codec::varint_size(kv.key.size());
  record.key_size_ = kv.key.size();
  record.value_offset_ = size - wire::key_value_size({.lease = kv.lease}) - kv.value.size();
  record.value_size_ = kv.value.size();
  return record;
}

Result<RecordView> read_record(ByteView value) {
  RecordView view;
  if (value.empty() || !wire::read_key_value(value.substr(1), view.kv) || view.kv.key.empty()) {
    return fail(ErrorCode::corrupt,
                "a revision's record of " + std::to_string(value.size()) + " bytes is not readable");
  }
  const auto flags = static_cast<unsigned char>(value[0]);
  if ((flags & ~(kTombstoneFlag | kLastFlag)) != 0) {
    return fail(ErrorCode::newer_format, "a revision's record has the unknown flags " + std::to_string(flags));
  }
  view.tombstone = (flags & kTombstoneFlag) != 0;
  view.last = (flags & kLastFlag) != 0;
  view.key_value = value.substr(1);
  return view;
}

EtcdRevisionKey::EtcdRevisionKey(Revision at, bool tombstone) : size_(tombstone ? 18 : 17) {
  codec::store<std::endian::big>(bytes_.data(), static_cast<std::uint64_t>(at.main));
  bytes_[8] = '_';
  codec::store<std::endian::big>(bytes_.data() + 9, static_cast<std::uint64_t>(at.sub));
  bytes_[17] = 't';
}

std::optional<EtcdRevisionKey::Parts> EtcdRevisionKey::parse(ByteView key) {
  const bool tombstone = key.size() == 18 && key[17] == 't';
  if ((key.size() != 17 && !tombstone) || key[8] != '_') {
    return std::nullopt;
  }
  const auto main = codec::load<std::int64_t, std::endian::big>(&key.front());
  const auto sub = codec::load<std::int64_t, std::endian::big>(key.data() + 9);
  if (main < 1 || sub < 0 || sub > std::numeric_limits<std::uint32_t>::max()) {
    return std::nullopt;
  }
  return Parts{{main, sub}, tombstone};
}

Buffer encode_meta(const Meta& meta, ByteView index_head) {
  codec::Writer out;
  out.u8(kFormatVersion);
  out.u64(meta.applied.value());
  out.u64(static_cast<std::uint64_t>(meta.revision));
  out.u64(static_cast<std::uint64_t>(meta.compact_revision));
  if (!index_head.empty()) {
    codec::write_added_field(out, kIndexHeadField, index_head);
  }
  return out.take_buffer();
}

Result<Meta> decode_meta(ByteView value, ByteView* index_head) {
  codec::Reader in(value);
  const std::uint8_t version = in.u8();
  if (in.ok() && version != kFormatVersion) {
    return fail(version > kFormatVersion ? ErrorCode::newer_format : ErrorCode::corrupt,
                "the store's records have format " + std::to_string(version) + ", this program knows " +
                    std::to_string(kFormatVersion));
  }
  Meta meta;
  meta.applied = LogIndex(in.u64());
  meta.revision = static_cast<std::int64_t>(in.u64());
  meta.compact_revision = static_cast<std::int64_t>(in.u64());
  codec::AddedFields fields;
  if (const std::optional<ByteView> head = fields.find(in, kIndexHeadField); index_head != nullptr) {
    *index_head = head.value_or(ByteView());
  }
  QUORATE_TRY(finish_value(in, "the store's meta record", fields));
  if (meta.revision < 1 || meta.compact_revision < -1 || meta.compact_revision > meta.revision) {
    return fail(ErrorCode::corrupt, "the store's meta record is not readable");
  }
  return meta;
}

Buffer encode_lease(std::int64_t granted_ttl, std::uint64_t idle_ms) {
  codec::Writer out;
  out.u64(static_cast<std::uint64_t>(granted_ttl));
  if (idle_ms != 0) {
    codec::Writer idle;
    idle.varint(idle_ms);
    codec::write_added_field(out, kIdleTimeField, idle.view());
  }
  return out.take_buffer();
}

Result<std::int64_t> decode_lease(ByteView value, std::uint64_t* idle_ms) {
  codec::Reader in(value);
  const auto granted_ttl = static_cast<std::int64_t>(in.u64());
  codec::AddedFields fields;
  if (const std::optional<ByteView> idle = fields.find(in, kIdleTimeField); idle_ms != nullptr) {
    *idle_ms = idle ? codec::Reader(*idle).varint() : 0;
  }
  QUORATE_TRY(finish_value(in, "the record of a lease", fields));
  return granted_ttl;
}

Buffer encode_lease_fence(Term fence) {
  codec::Writer out;
  out.u64(fence.value());
  return out.take_buffer();
}

Status decode_lease_fence(ByteView value, Term& fence) {
  codec::Reader in(value);
  fence = Term(in.u64());
  return finish_value(in, "the record of the lease fence");
}

Status check_alarm(ByteView value) {
  codec::Reader in(value);
  (void)in.u8();
  return finish_value(in, "the record of an alarm");
}

}  // namespace quorate::etcd::store
