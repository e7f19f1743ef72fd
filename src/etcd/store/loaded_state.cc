#include "etcd/store/loaded_state.h"

#include <algorithm>

#include "codec/crc32c.h"
#include "codec/reader.h"
#include "etcd/auth/status_record.h"

namespace quorate::etcd::store {
namespace {

std::uint64_t big_endian(codec::Reader& reader, int bytes) {
  std::uint64_t value = 0;
  for (int i = 0; i < bytes; ++i) {
    value = value << 8 | reader.u8();
  }
  return value;
}

std::string text(Revision at) { return std::to_string(at.main) + "." + std::to_string(at.sub); }

}  // namespace

Status LoadedState::add(ByteView key, ByteView value) {
  if (key.empty() || (!last_key_.empty() && key <= ByteView(last_key_))) {
    return fail(ErrorCode::corrupt, "the records are not in the order of their keys");
  }
  last_key_.assign(key);
  const auto kind = static_cast<RecordKind>(static_cast<unsigned char>(key.front()));
  key.remove_prefix(1);
  if (kind != RecordKind::meta && !has_meta_) {
    return fail(ErrorCode::corrupt, "the first record is not the meta record");
  }
  switch (kind) {
    case RecordKind::meta: return add_meta(key, value);
    case RecordKind::lease: return add_lease(key, value);
    case RecordKind::lease_fence: return decode_lease_fence(value, leases.fence);
    case RecordKind::alarm: return add_alarm(key, value);
    case RecordKind::member: return add_member(members, key, value);
    case RecordKind::member_urls: return add_member(member_urls, key, value);
    case RecordKind::version: return add_version(key, value);
    case RecordKind::auth: return add_auth(auth::ChangedRecord::Kind::status, key, value);
    case RecordKind::user: return add_auth(auth::ChangedRecord::Kind::user, key, value);
    case RecordKind::role: return add_auth(auth::ChangedRecord::Kind::role, key, value);
    case RecordKind::standby: return add_standby(value);
    case RecordKind::revision: return add_revision(key, value);
  }
  if (is_skipped_if_unknown(kind)) {
    return {};
  }
  return fail(ErrorCode::newer_format,
              "a record is of kind " + std::to_string(static_cast<int>(kind)) + ", which this version does not know");
}

Status LoadedState::add_meta(ByteView key, ByteView value) {
  ByteView index_head;
  const Result<Meta> read = decode_meta(value, &index_head);
  QUORATE_TRY(read);
  if (!key.empty()) {
    return fail(ErrorCode::corrupt, "the key of the first record is not readable");
  }
  if (read->revision == INT64_MAX) {
    return fail(ErrorCode::corrupt, "the store's revision has no successor");
  }
  has_meta_ = true;
  meta = *read;
  named_index_ = decode_index_head(index_head);
  complete_above_ = meta.compact_revision;
  expected_ = {std::max<std::int64_t>(meta.compact_revision + 1, 2), 0};
  return {};
}

Status LoadedState::add_lease(ByteView key, ByteView value) {
  codec::Reader key_reader(key);
  const auto id = static_cast<std::int64_t>(big_endian(key_reader, 8));
  std::uint64_t idle_ms = 0;
  const Result<std::int64_t> ttl = decode_lease(value, &idle_ms);
  QUORATE_TRY(ttl);
  if (!key_reader.finished()) {
    return fail(ErrorCode::corrupt, "the key of a lease's record is not readable");
  }
  leases.grant(id, *ttl, idle_ms);
  return {};
}

Status LoadedState::add_alarm(ByteView key, ByteView value) {
  QUORATE_TRY(check_alarm(value));
  codec::Reader reader(key);
  Alarm alarm;
  alarm.member = big_endian(reader, 8);
  alarm.type = static_cast<std::int32_t>(big_endian(reader, 4));
  if (!reader.finished()) {
    return fail(ErrorCode::corrupt, "the record of an alarm is not readable");
  }
  alarms.insert(alarm);
  return {};
}

Status LoadedState::add_member(std::map<NodeId, Buffer>& to, ByteView key, ByteView value) {
  codec::Reader reader(key);
  const NodeId member(big_endian(reader, 8));
  if (!reader.finished()) {
    return fail(ErrorCode::corrupt, "the record of a member is not readable");
  }
  to[member] = Buffer::copy_of(value);
  return {};
}

Status LoadedState::add_version(ByteView key, ByteView value) {
  const std::optional<VersionRecord> read = read_version_record(value, runs_as_);
  if (!key.empty() || !read) {
    return fail(ErrorCode::corrupt, "the version record is not readable");
  }
  version_record = *read;
  if (read->version > runs_as_) {
    return fail(ErrorCode::newer_format,
                "the cluster has version " + std::to_string(read->version) +
                    " because all its members were upgraded, but this binary runs as version " +
                    std::to_string(runs_as_),
                "restart with the newer binary");
  }
  return {};
}

Status LoadedState::add_auth(auth::ChangedRecord::Kind kind, ByteView name, ByteView value) {
  if (kind == auth::ChangedRecord::Kind::status) {
    QUORATE_TRY(auth::decode_status(value));
  }
  return auth.restore(kind, name, value) ? Status()
                                         : fail(ErrorCode::corrupt, "the record of a user or role is not readable");
}

Status LoadedState::add_standby(ByteView value) {
  std::optional<StandbyState> read = decode_standby_state(value);
  if (!read) {
    return fail(ErrorCode::corrupt, "the standby record is not readable");
  }
  standby = std::move(*read);
  return {};
}

Status LoadedState::add_revision(ByteView key, ByteView value) {
  codec::Reader reader(key);
  const auto main = static_cast<std::int64_t>(big_endian(reader, 8));
  const Revision at{main, static_cast<std::int64_t>(big_endian(reader, 4))};
  if (!reader.finished()) {
    return fail(ErrorCode::corrupt, "a revision's key has " + std::to_string(key.size()) + " bytes");
  }
  if (at.main > meta.revision) {
    // Skip the record: it belongs to a large command that was only partly written, and will be applied again.
    return {};
  }
  const Result<RecordView> view = read_record(value);
  if (!view) {
    return fail(view.error().code, view.error().text + " (revision " + std::to_string(at.main) + ")");
  }
  // The index takes revision 0 and version 0 for "none", and the next put adds one to the version.
  if (at.main < 1 || (!view->tombstone && (view->kv.version < 1 || view->kv.version > INT64_MAX / 2))) {
    return fail(ErrorCode::corrupt,
                "revision " + text(at) + " is not valid with the version " + std::to_string(view->kv.version));
  }
  if (at.main > complete_above_) {
    if (at != expected_) {
      return fail(ErrorCode::corrupt, "the record of revision " + text(expected_) +
                                          " is missing; the store is at revision " + std::to_string(meta.revision));
    }
    expected_ = view->last ? Revision{at.main + 1, 0} : Revision{at.main, at.sub + 1};
  }
  if (!is_loading()) {
    return {};
  }
  const Version version{.main = at.main,
                        .sub = static_cast<std::uint32_t>(at.sub),
                        .size_bytes = static_cast<std::uint32_t>(kRevisionKeyBytes + value.size()),
                        .checksum = codec::crc32c(view->key_value),
                        .tombstone = view->tombstone};
  read_bytes += version.size_bytes;
  const bool has_left_index = at.main <= meta.compact_revision &&
                              is_of_large_deletion(version, large_deletion_bytes_) &&
                              index.find(view->kv.key) == nullptr;
  if (has_left_index) {
    count(version);
    unindexed.add(version);
    return {};
  }
  add_row({view->kv.key, {version, view->kv.create_revision, view->kv.version}, view->kv.lease});
  return {};
}

void LoadedState::count(const Version& version) {
  has_compacted_revision = has_compacted_revision || version.main == meta.compact_revision;
  size += {.records = 1, .bytes = version.size_bytes};
}

KeyEntry& LoadedState::add_row(const IndexRow& row) {
  const Version& at = row.info.at;
  KeyEntry& entry = index.insert_live(row.key, at.main);
  count(at);
  history_bytes -= entry.history_bytes();
  if (at.tombstone) {
    leases.attach(entry, 0);
    entry.erase(at);
    index.set_live(entry.key(), false, at.main);
  } else {
    entry.put(at, row.info.create_revision, row.info.version);
    leases.attach(entry, row.lease);
  }
  history_bytes += entry.history_bytes();
  return entry;
}

bool LoadedState::begin_saved() {
  if (!named_index_ || named_index_->revision > meta.revision ||
      named_index_->removed > std::max<std::int64_t>(meta.compact_revision, 0)) {
    return false;
  }
  saved_index = named_index_;
  complete_above_ = saved_index->revision;
  expected_ = {saved_index->revision + 1, 0};
  return true;
}

/// Adds a row of the saved index, then drops the key's versions whose records a compaction erased after the save.
void LoadedState::add_saved(const IndexRow& row) {
  KeyEntry& entry = add_row(row);
  const std::size_t erased = entry.obsolete_at(saved_index->removed);
  for (std::size_t i = 0; i < erased; ++i) {
    size -= {.records = 1, .bytes = entry.version_at(i).size_bytes};
  }
  history_bytes -= entry.history_bytes();
  if (erased == entry.version_count()) {
    index.remove(entry.key());
  } else {
    entry.drop_oldest(erased);
    history_bytes += entry.history_bytes();
  }
}

void LoadedState::pause_loading() {
  // Records before the revisions are loaded even during the pause.
  const std::string before_revisions(1, static_cast<char>(RecordKind::revision));
  if (has_meta_ && is_loading()) {
    pause_ = Pause{.last_key = std::max(last_key_, before_revisions), .expected = expected_};
  }
}

std::string LoadedState::resume_loading() {
  last_key_ = pause_->last_key;
  expected_ = pause_->expected;
  pause_.reset();
  return last_key_ + '\0';
}

Status LoadedState::finish() const {
  if (expected_ != Revision{std::max<std::int64_t>(meta.revision + 1, 2), 0}) {
    return fail(ErrorCode::corrupt, "the record of revision " + text(expected_) +
                                        " is missing; the store is at revision " + std::to_string(meta.revision));
  }
  return {};
}

bool LoadedState::release(std::size_t max_keys) {
  leases.clear();
  for (; max_keys > 0 && index.size() > 0; --max_keys) {
    index.remove(index.first().entry().key());
  }
  return index.size() > 0;
}

}  // namespace quorate::etcd::store
