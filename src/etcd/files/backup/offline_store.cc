#include "etcd/files/backup/offline_store.h"

#include <algorithm>
#include <map>
#include <utility>

#include "etcd/files/backup/command_check.h"
#include "etcd/store/records/record.h"
#include "etcd/store/records/version_record.h"
#include "etcd/store/saved_index/recovery.h"
#include "etcd/store/state_machine/store_impl.h"

namespace quorate::etcd::backup {
namespace {

class OfflineStore final : public group::OfflineState, private store::StoreObserver {
 public:
  using OfflineState::OfflineState;

  group::StateMachine& machine() override { return *store_; }
  std::int64_t version() const override { return store_->revision(); }

  Result<std::string> author_of(ByteView bytes) const override {
    const Result<store::Command> command = store::decode_command(bytes);
    if (!command && command.error().code == ErrorCode::newer_format) {
      return std::unexpected(command.error());
    }
    QUORATE_TRY(check_command(bytes));
    if (command) {
      QUORATE_TRY(check_against_state(*command));
    }
    return std::string(command ? command->caller.user : "");
  }

  void compact() override {
    constexpr std::size_t kRecordsAtOnce = 16'384;
    store_->compact_step(kRecordsAtOnce);
  }

  Result<std::vector<std::string>> list(ByteView prefix) override {
    listed_.clear();
    const store::RevisionKey end = keys_.revision({version() + 1, 0});
    const auto cursor = records.scan(keys_.revisions().view(), {end.data(), end.size()});
    for (; cursor->valid(); cursor->next()) {
      const Result<store::RecordView> record = store::read_record(cursor->value());
      QUORATE_TRY(record);
      if (record->kv.key.starts_with(prefix) && store_->record_bytes(record->kv.key) != 0) {
        listed_[std::string(record->kv.key)] = cursor->key();
      }
    }
    QUORATE_TRY(cursor->status());
    std::vector<std::string> keys;
    for (const auto& [key, record_key] : listed_) {
      keys.push_back(key);
    }
    return keys;
  }

  Result<group::Item> read(const std::string& key) override {
    const Result<std::optional<Buffer>> record = records.get_blocking(listed_.at(key));
    QUORATE_TRY(record);
    const wire::KeyValue kv = store::view_of(**record).kv;
    const Result<std::optional<Buffer>> lease = records.get_blocking(keys_.lease(kv.lease).view());
    QUORATE_TRY(lease);
    return group::Item{.value = std::string(kv.value),
                       .version = kv.mod_revision,
                       .owner = kv.lease,
                       .lease_ttl_s = *lease ? store::decode_lease((*lease)->view()).value_or(0) : 0,
                       .is_ephemeral = kv.lease != 0};
  }

  Status begin_timeline(LogIndex index, int bumps) override {
    using Kind = store::RecordKind;
    QUORATE_TRY(group::check_bump(version(), bumps * kRevisionBump));
    QUORATE_TRY(store::erase_partial_revision(records, space, version()));
    const auto first_of = [this](int kind) {
      return Buffer::adopt(std::string(space.first().view()) + static_cast<char>(kind));
    };
    env::RecordBatch batch;
    for (const Kind of_old_cluster : {Kind::alarm, Kind::member, Kind::member_urls, Kind::standby, Kind::lease_fence}) {
      batch.erase_range(first_of(std::to_underlying(of_old_cluster)), first_of(std::to_underlying(of_old_cluster) + 1));
    }
    for (const store::LeaseInfo& lease : store_->leases()) {  // its holder needs the whole TTL to come back
      batch.put(keys_.lease(lease.id), store::encode_lease(lease.granted_ttl));
    }
    const std::int64_t revision = version() + bumps * kRevisionBump;
    batch.put(keys_.meta(), store::encode_meta({index, revision, bumps > 0 ? revision : store_->compact_revision()}));
    return records.write(std::move(batch));
  }

 private:
  /// A replica would stop at these commands. A restore must fail with an error instead.
  Status check_against_state(const store::Command& command) const {
    const auto kind = static_cast<store::CommandKind>(command.header.kind);
    const auto standby =
        kind == store::CommandKind::standby ? store::decode_standby_command(command.request) : std::nullopt;
    if (standby && store_->standby().phase != store::StandbyState::Phase::none &&
        standby->learner != store_->standby().learner) {
      return fail(ErrorCode::corrupt, "it is for the standby of another learner");
    }
    const auto raise =
        kind == store::CommandKind::raise_version ? store::read_version_raise(command.request) : std::nullopt;
    const auto has_version = [&](NodeId member) {
      const auto own = store_->members().find(member);
      return own != store_->members().end() && store::published_version(own->second.view()) >= raise->version;
    };
    if (raise && raise->version > kNewestVersion && std::ranges::all_of(raise->members, has_version)) {
      return fail(ErrorCode::newer_format, "it raises the cluster version to " + std::to_string(raise->version),
                  "use a newer release");
    }
    return {};
  }

  void on_events(std::int64_t, std::span<const store::Event> events) override {
    for (const store::Event& event : events) {
      on_change(event.key.view());
    }
  }
  void on_first_events(std::int64_t revision, std::span<const store::Event> events) override {
    on_events(revision, events);
  }
  bool wants_reply(const group::RequestOrigin&) const override { return false; }
  void on_reply(const group::RequestOrigin&, store::Reply) override {}
  void on_lease_granted(const store::LeaseInfo&) override {}
  void on_lease_revoked(std::int64_t) override {}
  void on_compacted(std::int64_t) override {}
  void on_replaced(std::int64_t) override {}

  const store::RecordKeys keys_{space};
  const std::unique_ptr<store::Store> store_ = store::make_store(space.group, records, {}, *this);
  std::map<std::string, std::string> listed_;  ///< for each key, the key of its latest record
};

}  // namespace

std::unique_ptr<group::OfflineState> make_offline_store(GroupId group, env::RecordStore& records) {
  return std::make_unique<OfflineStore>(group, records);
}

std::optional<std::int64_t> revision_in(ByteView key, ByteView value) {
  if (!key.starts_with(static_cast<char>(store::RecordKind::meta))) {
    return std::nullopt;
  }
  return store::decode_meta(value).value_or(store::Meta()).revision;
}

}  // namespace quorate::etcd::backup
