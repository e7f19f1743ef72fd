#include "etcd/files/backup/exporter.h"

#include <algorithm>

#include "codec/writer.h"
#include "etcd/auth/status_record.h"
#include "etcd/files/backup/buckets.h"

namespace quorate::etcd::backup {
namespace {

std::string big_endian(std::uint64_t value) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8) {
    bytes.push_back(static_cast<char>(value >> shift & 0xFFU));
  }
  return bytes;
}

std::uint64_t number(ByteView big_endian_bytes) {
  std::uint64_t value = 0;
  for (const char byte : big_endian_bytes) {
    value = value << 8 | static_cast<unsigned char>(byte);
  }
  return value;
}

/// Encodes a protobuf message with two integer fields, 1 and 2.
std::string two_fields(std::uint64_t first, std::uint64_t second) {
  codec::Writer out;
  if (first != 0) {
    out.u8(0x08);
    out.varint(first);
  }
  if (second != 0) {
    out.u8(0x10);
    out.varint(second);
  }
  return out.take();
}

std::unexpected<Error> damaged(std::string what) { return fail(ErrorCode::corrupt, std::move(what)); }

}  // namespace

Exporter::Exporter(std::optional<store::RecordsSize> max_revisions, bbolt::Totals totals) : writer_(totals) {
  if (max_revisions) {
    // A record has its key, a byte of flags and the KeyValue. An item has etcd's key and the KeyValue.
    constexpr std::size_t kLongestEtcdKey = 18;
    constexpr std::size_t kSavedBytes = store::kRevisionKeyBytes + 1 - kLongestEtcdKey;
    const auto [records, bytes] = *max_revisions;
    revision_pages_ = bbolt::Writer::max_pages(records, bytes - records * kSavedBytes);
  }
}

bool Exporter::is_measured_before(ByteView key) const {
  return revision_pages_ && key.starts_with(static_cast<char>(store::RecordKind::revision));
}

Status Exporter::add(ByteView key, ByteView value) {
  if (key.empty()) {
    return damaged("a record has no kind");
  }
  const auto kind = static_cast<store::RecordKind>(static_cast<unsigned char>(key.front()));
  const ByteView rest = key.substr(1);
  switch (kind) {
    case store::RecordKind::meta: {
      const Result<store::Meta> meta = store::decode_meta(value);
      QUORATE_TRY(meta);
      meta_ = *meta;
      has_meta_ = true;
      return {};
    }
    case store::RecordKind::lease: return add_lease(rest, value);
    case store::RecordKind::alarm: return add_alarm(rest);
    case store::RecordKind::member:
    case store::RecordKind::member_urls:
    case store::RecordKind::standby:
    case store::RecordKind::lease_fence:
    case store::RecordKind::version: return {};
    case store::RecordKind::auth: return add_auth_status(value);
    case store::RecordKind::user:
    case store::RecordKind::role:
      enter(kind == store::RecordKind::user ? kUserBucket : kRoleBucket);
      writer_.add(rest, value);
      return {};
    case store::RecordKind::revision: return add_revision(rest, value);
  }
  if (store::is_skipped_if_unknown(kind)) {
    return {};
  }
  return fail(ErrorCode::newer_format,
              "a record is of kind " + std::to_string(static_cast<int>(kind)) + ", which this version does not know");
}

Status Exporter::add_lease(ByteView key, ByteView value) {
  const Result<std::int64_t> ttl = store::decode_lease(value);
  QUORATE_TRY(ttl);
  if (key.size() != sizeof(std::uint64_t)) {
    return damaged("the key of a lease has " + std::to_string(key.size()) + " bytes");
  }
  enter(kLeaseBucket);
  writer_.add(key, two_fields(number(key), static_cast<std::uint64_t>(*ttl)));
  return {};
}

Status Exporter::add_alarm(ByteView key) {
  constexpr std::size_t kMemberBytes = 8;
  if (key.size() != kMemberBytes + 4) {
    return damaged("the key of an alarm has " + std::to_string(key.size()) + " bytes");
  }
  alarms_.insert(two_fields(number(key.substr(0, kMemberBytes)), number(key.substr(kMemberBytes))));
  return {};
}

Status Exporter::add_auth_status(ByteView value) {
  const Result<auth::AuthStatus> status = auth::decode_status(value);
  QUORATE_TRY(status);
  enter(kAuthBucket);
  writer_.add(kAuthEnabled, ByteView(status->is_enabled ? "\1" : "\0", 1));
  writer_.add(kAuthRevision, big_endian(status->revision));
  return {};
}

Status Exporter::add_revision(ByteView key, ByteView value) {
  constexpr std::size_t kMainBytes = 8;
  const Result<store::RecordView> view = store::read_record(value);
  QUORATE_TRY(view);
  if (key.size() != kMainBytes + 4) {
    return damaged("a revision's key has " + std::to_string(key.size()) + " bytes");
  }
  const store::Revision at{static_cast<std::int64_t>(number(key.substr(0, kMainBytes))),
                           static_cast<std::int64_t>(number(key.substr(kMainBytes)))};
  if (at.main > meta_.revision) {
    return {};  // skip this version: it belongs to a large write that is only partly applied, so not yet visible
  }
  enter(kKeyBucket);
  writer_.add(store::EtcdRevisionKey(at, view->tombstone).view(), view->key_value);
  return {};
}

Result<bool> Exporter::pad() {
  constexpr std::uint64_t kPagesAtOnce = 16;
  if (!revision_pages_) {
    return false;
  }
  if (!begun_.contains(kKeyBucket)) {
    enter(kKeyBucket);
  }
  leave();
  const std::uint64_t used = writer_.next_page() - first_revision_page_;
  if (used > *revision_pages_) {
    // The records are intact, so the error must not lead to a repair.
    return fail(ErrorCode::invalid, "the revisions take " + std::to_string(used) +
                                        " pages, but the key index allows only " + std::to_string(*revision_pages_));
  }
  const std::uint64_t missing = *revision_pages_ - used;
  writer_.add_free_pages(writer_.is_measuring() ? missing : std::min(missing, kPagesAtOnce));
  return missing > 0;
}

Result<bbolt::Totals> Exporter::finish() {
  if (!has_meta_) {
    return damaged("the store has no meta record");
  }
  leave();
  for (const std::string_view bucket : kBuckets) {
    if (begun_.contains(bucket)) {
      continue;
    }
    enter(bucket);
    if (bucket == kAlarmBucket) {
      for (const std::string& alarm : alarms_) {
        writer_.add(alarm, {});
      }
    } else if (bucket == kMetaBucket) {
      writer_.add(kConsistentIndex, big_endian(meta_.applied.value()));
      if (meta_.compact_revision > 0) {
        writer_.add(kScheduledCompaction, store::EtcdRevisionKey({meta_.compact_revision, 0}, false).view());
      }
    }
    leave();
  }
  return writer_.finish();
}

void Exporter::enter(std::string_view bucket) {
  if (bucket_ == bucket) {
    return;
  }
  leave();
  bucket_ = bucket;
  begun_.insert(bucket);
  if (bucket == kKeyBucket) {
    first_revision_page_ = writer_.next_page();
  }
  writer_.begin_bucket(bucket);
}

void Exporter::leave() {
  if (!bucket_.empty()) {
    writer_.end_bucket();
    bucket_ = {};
  }
}

}  // namespace quorate::etcd::backup
