#include "ranges/backup/adapter.h"

#include <optional>

#include "consensus/protocols/protocols.h"
#include "ranges/admin/key_spaces.h"
#include "ranges/hosting/flags.h"
#include "ranges/range_table/restored_key_space.h"

namespace quorate::ranges {
namespace {

class KeySpaceWriter final : public BackupSink {
 public:
  /// `parent` is at its first record.
  KeySpaceWriter(backup::PartWriter out, backup::PartReader& parent) : out_(std::move(out)), parent_(parent) {}

  Status set_timestamp(mvcc::Timestamp timestamp) override {
    out_.part.version = static_cast<std::int64_t>(timestamp);
    return {};
  }

  Status begin_range(ByteView start, bool is_manual_split) override {
    constexpr std::size_t kMaxCopiedBytes = 256U << 10;
    QUORATE_TRY(out_.flush(kMaxCopiedBytes));
    before_range_ = out_;
    splits_.push_back({std::string(start), is_manual_split});
    return {};
  }
  void end_range() override { before_range_.reset(); }
  Status drop_open_range() override {
    if (before_range_) {
      out_ = *std::exchange(before_range_, std::nullopt);
      splits_.pop_back();
    }
    return {};
  }

  Status add(std::span<const Pair> pairs) override {
    for (const Pair& pair : pairs) {
      codec::Writer record;
      record.varint(pair.ttl_s * 1000);
      record.bytes(pair.value.view());
      QUORATE_TRY(add_deletions(pair.key.view()));
      // An incremental backup stores only what differs from its parent.
      const bool is_in_parent = parent_.has_record && parent_.key == pair.key.view();
      const bool is_unchanged = is_in_parent && parent_.value == record.view();
      if (!is_unchanged) {
        QUORATE_TRY(out_.add(pair.key.view(), record.view()));
      }
      if (is_in_parent) {
        QUORATE_TRY(parent_.next());
      }
    }
    return {};
  }

  Result<backup::Part> finish() {
    QUORATE_TRY(add_deletions(std::nullopt));
    QUORATE_TRY(out_.flush());
    out_.part.splits = std::move(splits_);
    return out_.part;
  }

 private:
  /// The parent's keys that the scan has skipped no longer exist. An empty record marks each as deleted.
  Status add_deletions(std::optional<ByteView> before) {
    while (parent_.has_record && (!before || parent_.key < *before)) {
      QUORATE_TRY(out_.add(parent_.key, {}));
      QUORATE_TRY(parent_.next());
    }
    return {};
  }

  backup::PartWriter out_;
  backup::PartReader& parent_;
  std::optional<backup::PartWriter> before_range_;
  std::vector<backup::Part::Split> splits_;
};

Status merge_with_parent(backup::ObjectStore& store, const backup::Part& part, ByteView prefix, RestoredKeySpace& out) {
  const Result<backup::Part> parent =
      part.parent.empty() ? backup::Part() : backup::read_part(store, part.parent, part.service);
  QUORATE_TRY(parent);
  backup::PartReader older(store, *parent);
  backup::PartReader newer(store, part);
  QUORATE_TRY(older.next());
  QUORATE_TRY(newer.next());
  while (older.has_record || newer.has_record) {
    const bool is_superseded = older.has_record && newer.has_record && older.key == newer.key;
    if (is_superseded) {
      QUORATE_TRY(older.next());
    }
    const bool is_older_first = !newer.has_record || (older.has_record && older.key < newer.key);
    backup::PartReader& first = is_older_first ? older : newer;
    // The record of a deleted key has no value.
    const std::optional<records::Value> value = records::decode_value(first.value);
    if (value && first.key.starts_with(prefix)) {
      QUORATE_TRY(out.add(first.key, *value));
    }
    QUORATE_TRY(first.next());
  }
  return out.finish();
}

Status restore_for_one_member(backup::ObjectStore& store, const backup::Part& part, env::RecordStore& records) {
  QUORATE_TRY(restore_key_space(store, part, {}, {NodeId(1)}, NodeId(1), records));
  return {};
}

}  // namespace

backup::Service backup_service(KeySpaceKind kind) {
  if (kind == KeySpaceKind::raw) {
    // Raw keys have no common version, because each range is read at a different moment.
    return {.name = service_name(kind),
            .version_text = [](std::int64_t) { return std::string("range by range"); },
            .is_first_group = [](GroupId group) { return group == range_table_group(KeySpaceKind::raw); },
            .restore_alone = restore_for_one_member};
  }
  return {.name = service_name(kind),
          .version_text = [](std::int64_t timestamp) { return "timestamp " + std::to_string(timestamp); },
          .is_first_group = [](GroupId group) { return group == range_table_group(KeySpaceKind::transactional); },
          .restore_alone = restore_for_one_member};
}

KeySpaceKind key_space_of(std::string_view service) {
  return service == service_name(KeySpaceKind::raw) ? KeySpaceKind::raw : KeySpaceKind::transactional;
}

Result<backup::Part> save_key_space(const std::function<Status(BackupSink&)>& read, backup::ObjectStore& store,
                                    const backup::Part& part, const backup::Part* parent) {
  const backup::Part base = parent == nullptr ? backup::Part() : *parent;
  backup::PartReader older(store, base);
  QUORATE_TRY(older.next());
  backup::PartWriter out(store, part);
  out.part.parent = base.backup;
  KeySpaceWriter writer(std::move(out), older);
  QUORATE_TRY(read(writer));
  return writer.finish();
}

Result<std::vector<server::NewGroup>> restore_key_space(backup::ObjectStore& store, const backup::Part& part,
                                                        ByteView prefix, const std::vector<NodeId>& voters, NodeId self,
                                                        env::RecordStore& records) {
  const KeySpaceKind kind = key_space_of(part.service);
  if ((kind == KeySpaceKind::raw) != (part.version == 0)) {
    return fail(ErrorCode::corrupt, "manifests/" + part.backup + " is malformed: " + part.service +
                                        " cannot have the timestamp " + std::to_string(part.version));
  }
  const Result<backup::Part> with_splits = backup::read_part(store, part.backup, part.service);
  QUORATE_TRY(with_splits);
  std::vector<Descriptor> bounds(1);
  for (const backup::Part::Split& split : with_splits->splits) {
    if (std::string start = bound_of(kind, split.key); start > bounds.back().start && split.key.starts_with(prefix)) {
      bounds.push_back({.start = std::move(start), .is_manual_split = split.is_manual});
    }
  }
  const GroupId table = range_table_group(kind);
  RestoredKeySpace out({table, static_cast<mvcc::Timestamp>(part.version), std::move(bounds), voters, self}, records);
  QUORATE_TRY(merge_with_parent(store, part, prefix, out));
  std::vector<server::NewGroup> groups{{.group = table}};
  for (const Descriptor& range : out.ranges()) {
    if (range.has_voter(self)) {
      groups.push_back({.group = group_of(range.id), .protocol = protocols::find("raft"), .voters = range.voters});
    }
  }
  return groups;
}

}  // namespace quorate::ranges
