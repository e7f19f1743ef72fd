#include "etcd/files/backup/importer.h"

#include <algorithm>
#include <utility>

#include "codec/crc32c.h"
#include "codec/proto_fields.h"
#include "codec/quoted.h"
#include "codec/writer.h"
#include "etcd/files/backup/buckets.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/standby.h"
#include "etcd/wire/field_numbers.h"
#include "etcd/wire/reply.h"
#include "group/state_machine/offline_state.h"

namespace quorate::etcd::backup {
namespace {

std::unexpected<Error> damaged_backup(std::string what) { return fail(ErrorCode::corrupt, std::move(what)); }

Status check_revision(const std::string& field, store::Revision at) {
  const auto is_in_range = [](std::int64_t number) { return number >= 0 && number <= group::kMaxRestoredVersion; };
  if (!is_in_range(at.main) || !is_in_range(at.sub)) {
    return damaged_backup(field + " is " + std::to_string(at.main) + "." + std::to_string(at.sub) +
                          "; it must be from 0 to " + std::to_string(group::kMaxRestoredVersion));
  }
  return {};
}

}  // namespace

Status Importer::on_bucket(ByteView name) {
  bucket_ = name;
  stats_.hash = codec::crc32c(name, stats_.hash);
  return {};
}

Status Importer::on_item(ByteView key, ByteView value) {
  stats_.hash = codec::crc32c(value, codec::crc32c(key, stats_.hash));
  ++stats_.items;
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
      alarm.second = fields.is_varint(wire::numbers::AlarmMember::kMemberId) ? fields.value() : alarm.second;
      alarm.first = fields.is_varint(wire::numbers::AlarmMember::kAlarm) ? static_cast<std::int32_t>(fields.value())
                                                                         : alarm.first;
    }
    stats_.alarms.insert(alarm);
  }
  return {};
}

Status Importer::on_auth(ByteView key, ByteView value) {
  if (key == kAuthEnabled) {
    stats_.auth_enabled = value == ByteView("\x01", 1);
    auth_.is_enabled = stats_.auth_enabled;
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

/// Validates a user or role, and stores it unchanged: Quorate uses the same encoding as etcd.
Status Importer::on_user_or_role(ByteView name, ByteView value) {
  const auto kind = bucket_ == kUserBucket ? auth::ChangedRecord::Kind::user : auth::ChangedRecord::Kind::role;
  if (auth::AuthState ignored; !ignored.restore(kind, name, value)) {
    return damaged_backup("the user or role " + codec::quoted(name) + " is not readable");
  }
  return put(keys_.auth(kind, name), Buffer::copy_of(value));
}

Status Importer::on_revision(ByteView key, ByteView value) {
  const std::optional<store::EtcdRevisionKey::Parts> parts = store::EtcdRevisionKey::parse(key);
  if (parts.has_value()) {
    QUORATE_TRY(check_revision("a revision", parts->at));
  }
  if (parts.has_value() && value.empty()) {
    // `etcdutl snapshot restore --bump-revision` writes an empty value at the bumped revision, and marks it compacted.
    incomplete_ = parts->at.main;
    stats_.revision = parts->at.main;
    return {};
  }
  wire::KeyValue kv;
  if (!parts.has_value() || !wire::read_key_value(value, kv) || kv.key.empty()) {
    return damaged_backup("the revision after " + std::to_string(stats_.revision) + " is not readable");
  }
  if (!parts->tombstone && (kv.version < 1 || kv.version > INT64_MAX / 2)) {
    return damaged_backup("revision " + std::to_string(parts->at.main) + " has the version " +
                          std::to_string(kv.version));
  }
  if (parts->at.main < 2 || (last_.has_value() && parts->at <= last_->at)) {
    return damaged_backup("revision " + std::to_string(parts->at.main) +
                          " is out of order; revisions begin at 2, and each has one record for each change");
  }
  look_for_gap(parts->at);
  if (last_.has_value()) {
    QUORATE_TRY(pass_on_last(parts->at.main != last_->at.main));
  }
  last_ = Change{parts->at, parts->tombstone, std::string(value)};
  stats_.revision = parts->at.main;
  ++stats_.revisions;
  return {};
}

/// Records any gap before `at`. Gaps are legal up to the compacted revision, which is known only at the end, so
/// finish() decides whether the gap is an error.
void Importer::look_for_gap(store::Revision at) {
  const store::Revision before = last_.has_value() ? last_->at : store::Revision{1, 0};
  const bool follows = at == store::Revision{before.main, before.sub + 1} && last_.has_value();
  if (follows || (at.sub == 0 && at.main <= before.main + 1)) {
    return;
  }
  incomplete_ = at.sub == 0 ? at.main - 1 : at.main;
}

Status Importer::pass_on_last(bool is_last_of_revision) {
  const Change& change = *last_;
  const unsigned char flags = static_cast<unsigned char>((change.tombstone ? store::kTombstoneFlag : 0U) |
                                                         (is_last_of_revision ? store::kLastFlag : 0U));
  const char flag_byte = static_cast<char>(flags);
  const ByteView parts[] = {{&flag_byte, 1}, change.key_value};
  const store::RevisionKey key = keys_.revision(change.at);
  return put(Buffer::copy_of({key.data(), key.size()}), Buffer::concat(parts));
}

Status Importer::on_lease(ByteView key, ByteView value) {
  constexpr std::uint32_t kIdField = 1;  // of leasepb.Lease
  constexpr std::uint32_t kTtlField = 2;
  std::int64_t id = 0;
  std::int64_t ttl = 0;
  if (!codec::read_fields<kIdField, kTtlField>(value, id, ttl) || key.size() != sizeof(id) || id == 0) {
    return damaged_backup("a lease is not readable");
  }
  ++stats_.leases;
  return put(keys_.lease(id), store::encode_lease(ttl));
}

Status Importer::on_meta(ByteView key, ByteView value) {
  if (key == kConsistentIndex && value.size() == sizeof(stats_.applied)) {
    for (const char byte : value) {
      stats_.applied = stats_.applied << 8U | static_cast<unsigned char>(byte);
    }
    return {};
  }
  if (key != kScheduledCompaction && key != kFinishedCompaction) {
    return {};
  }
  const std::optional<store::EtcdRevisionKey::Parts> parts = store::EtcdRevisionKey::parse(value);
  if (!parts.has_value()) {
    return damaged_backup("the compacted revision is not readable");
  }
  QUORATE_TRY(check_revision("the compacted revision", parts->at));
  stats_.compact_revision = std::max(stats_.compact_revision, parts->at.main);
  return {};
}

Result<ImportStats> Importer::finish() {
  if (last_.has_value()) {
    QUORATE_TRY(pass_on_last(true));
  }
  // The highest stored revision may be below the compacted one: before 3.6, etcd's compaction deletes a tombstone at
  // the compacted revision, even if that is the latest revision.
  stats_.revision = std::max(stats_.revision, stats_.compact_revision);
  if (incomplete_ > stats_.compact_revision) {
    return damaged_backup("revision " + std::to_string(incomplete_) +
                          " is missing or incomplete; the compacted revision is " +
                          std::to_string(stats_.compact_revision));
  }
  QUORATE_TRY(group::check_bump(stats_.revision, bump_));
  if (bump_ > 0) {
    stats_.revision += bump_;
    stats_.compact_revision = stats_.revision;
  }
  if (auth_.is_enabled || auth_.revision > 1) {
    QUORATE_TRY(put(keys_.auth(auth::ChangedRecord::Kind::status, {}), auth::encode_status(auth_)));
    // Cluster version 1 introduced these records.
    QUORATE_TRY(put(keys_.version(), store::encode_version_record({.version = 1})));
  }
  QUORATE_TRY(put(keys_.meta(), store::encode_meta({applied_, stats_.revision, stats_.compact_revision})));
  return stats_;
}

std::vector<store::Alarm> store_alarms(const Alarms& alarms) {
  std::vector<store::Alarm> converted;
  for (const auto& [type, member] : alarms) {
    converted.push_back({member, type});
  }
  return converted;
}

Status make_standby(group::RecordSpace space, std::uint64_t learner, std::uint64_t index, const Alarms& alarms,
                    group::RecordSink& sink) {
  const store::RecordKeys keys(space);
  const Version version = *store::first_version_of(std::to_underlying(store::CommandKind::standby));
  QUORATE_TRY(sink.put(keys.version(), store::encode_version_record({.version = version})));
  const store::StandbyState state{.phase = store::StandbyState::Phase::following,
                                  .learner = learner,
                                  .index = index,
                                  .alarms = store_alarms(alarms)};
  return sink.put(keys.standby(), Buffer::adopt(encode_standby_state(state)));
}

}  // namespace quorate::etcd::backup
