#include "etcd/files/backup/importer.h"

#include <algorithm>
#include <utility>

#include "codec/crc32c.h"
#include "codec/proto_fields.h"
#include "codec/writer.h"
#include "etcd/files/backup/buckets.h"
#include "etcd/store/records/version_record.h"
#include "etcd/wire/reply.h"

namespace quorate::backup {
namespace {

std::unexpected<Error> damaged_backup(std::string what) { return fail(ErrorCode::corrupt, std::move(what)); }

}  // namespace

Status Importer::on_bucket(ByteView name) {
  bucket_ = name;
  figures_.hash = codec::crc32c(name, figures_.hash);
  return {};
}

Status Importer::on_item(ByteView key, ByteView value) {
  figures_.hash = codec::crc32c(value, codec::crc32c(key, figures_.hash));
  ++figures_.items;
  if (bucket_ == kKeyBucket) {
    return on_revision(key, value);
  }
  if (bucket_ == kLeaseBucket) {
    return on_lease(key, value);
  }
  if (bucket_ == kMetaBucket) {
    return on_meta(key, value);
  }
  if (bucket_ == kAuthBucket) {
    return on_auth(key, value);
  }
  if (bucket_ == kUserBucket || bucket_ == kRoleBucket) {
    return on_user_or_role(key, value);
  }
  if (bucket_ == kAlarmBucket) {
    Alarms::value_type alarm;
    for (codec::FieldReader fields(key); fields.next();) {  // an etcdserverpb.AlarmMember
      alarm.second = fields.is_varint(1) ? fields.value() : alarm.second;
      alarm.first = fields.is_varint(2) ? static_cast<std::int32_t>(fields.value()) : alarm.first;
    }
    figures_.alarms.insert(alarm);
  }
  return {};
}

Status Importer::on_auth(ByteView key, ByteView value) {
  if (key == kAuthEnabled) {
    figures_.auth_enabled = value == ByteView("\x01", 1);
    auth_.is_enabled = figures_.auth_enabled;
  } else if (key == kAuthRevision) {
    std::uint64_t revision = 0;
    for (const char byte : value) {
      revision = revision << 8 | static_cast<unsigned char>(byte);
    }
    if (value.size() != sizeof(revision)) {
      return damaged_backup("the auth revision is not readable");
    }
    auth_.revision = std::max<std::uint64_t>(revision, 1);
  }
  return {};
}

/// Our records store users and roles in the same bytes as etcd.
Status Importer::on_user_or_role(ByteView name, ByteView value) {
  const auto kind = bucket_ == kUserBucket ? auth::ChangedRecord::Kind::user : auth::ChangedRecord::Kind::role;
  if (auth::AuthState ignored; !ignored.restore(kind, name, value)) {
    return damaged_backup("a user or role is not readable");
  }
  return put(keys_.auth(kind, name), Buffer::copy_of(value));
}

Status Importer::on_revision(ByteView key, ByteView value) {
  const std::optional<kv::EtcdRevisionKey::Parts> parts = kv::EtcdRevisionKey::parse(key);
  if (parts.has_value() && value.empty()) {
    // `etcdutl snapshot restore --bump-revision` writes an empty value at the raised revision, and marks it compacted.
    incomplete_ = parts->at.main;
    figures_.revision = parts->at.main;
    return {};
  }
  codec::KeyValue kv;
  if (!parts.has_value() || !codec::read_key_value(value, kv) || kv.key.empty()) {
    return damaged_backup("the revision after " + std::to_string(figures_.revision) + " is not readable");
  }
  look_for_gap(parts->at);
  if (last_.has_value()) {
    QUORATE_TRY(pass_on_last(parts->at.main != last_->at.main));
  }
  last_ = Change{parts->at, parts->tombstone, std::string(value)};
  figures_.revision = parts->at.main;
  ++figures_.revisions;
  return {};
}

/// Revisions below the compacted one may be missing, but the compacted revision is known only at the end.
void Importer::look_for_gap(kv::Revision at) {
  const kv::Revision before = last_.has_value() ? last_->at : kv::Revision{1, 0};
  const bool follows = at == kv::Revision{before.main, before.sub + 1} && last_.has_value();
  if (follows || (at.sub == 0 && at.main <= before.main + 1)) {
    return;
  }
  incomplete_ = at.sub == 0 ? at.main - 1 : at.main;
}

Status Importer::pass_on_last(bool is_last_of_revision) {
  const Change& change = *last_;
  const unsigned char flags = static_cast<unsigned char>((change.tombstone ? kv::kTombstoneFlag : 0U) |
                                                         (is_last_of_revision ? kv::kLastFlag : 0U));
  const char flag_byte = static_cast<char>(flags);
  const ByteView parts[] = {{&flag_byte, 1}, change.key_value};
  const kv::RevisionKey key = keys_.revision(change.at);
  return put(Buffer::copy_of({key.data(), key.size()}), Buffer::concat(parts));
}

Status Importer::on_lease(ByteView key, ByteView value) {
  codec::FieldReader fields(value);
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  while (fields.next()) {
    id = fields.is_varint(1) ? fields.int64() : id;
    ttl = fields.is_varint(2) ? fields.int64() : ttl;
  }
  if (!fields.ok() || key.size() != sizeof(id) || id == 0) {
    return damaged_backup("a lease is not readable");
  }
  ++figures_.leases;
  return put(keys_.lease(id), kv::encode_lease(ttl));
}

Status Importer::on_meta(ByteView key, ByteView value) {
  if (key == kConsistentIndex && value.size() == sizeof(figures_.applied)) {
    for (const char byte : value) {
      figures_.applied = figures_.applied << 8U | static_cast<unsigned char>(byte);
    }
    return {};
  }
  if (key != kScheduledCompaction && key != kFinishedCompaction) {
    return {};
  }
  const std::optional<kv::EtcdRevisionKey::Parts> parts = kv::EtcdRevisionKey::parse(value);
  if (!parts.has_value()) {
    return damaged_backup("the compacted revision is not readable");
  }
  figures_.compact_revision = std::max(figures_.compact_revision, parts->at.main);
  return {};
}

Result<Figures> Importer::finish() {
  if (last_.has_value()) {
    QUORATE_TRY(pass_on_last(true));
  }
  // Before 3.6 etcd deletes a tombstone at the compacted revision, even if it is the newest revision.
  figures_.revision = std::max(figures_.revision, figures_.compact_revision);
  if (incomplete_ > figures_.compact_revision) {
    return damaged_backup("revision " + std::to_string(incomplete_) +
                          " is missing or incomplete; the compacted revision is " +
                          std::to_string(figures_.compact_revision));
  }
  if (bump_ > 0) {
    figures_.revision += bump_;
    figures_.compact_revision = figures_.revision;
  }
  if (auth_.is_enabled || auth_.revision > 1) {
    QUORATE_TRY(put(keys_.auth(auth::ChangedRecord::Kind::status, {}), auth::encode_status(auth_)));
    // Changes of users need cluster version 1. A new cluster would reach it only when its last member has started.
    QUORATE_TRY(put(keys_.version(), kv::encode_version_record({.version = 1})));
  }
  QUORATE_TRY(put(keys_.meta(), kv::encode_meta({applied_, figures_.revision, figures_.compact_revision})));
  return figures_;
}

}  // namespace quorate::backup
