#include "zookeeper/sim/tree_backup.h"

#include <span>
#include <utility>

namespace quorate::sim {
namespace {

struct NullTreeObserver final : zookeeper::tree::StoreObserver {
  [[nodiscard]] bool wants_reply(const group::RequestOrigin&) const override { return false; }
  void on_changes(std::int64_t, std::span<const zookeeper::tree::Change>) override {}
  void on_session_connected(std::int64_t, const zookeeper::tree::Session&) override {}
  void on_session_ended(std::int64_t) override {}
  void on_reply(const group::RequestOrigin&, zookeeper::tree::Reply) override {}
  void on_replaced() override {}
};

/// Unlike Store::hash_into(), covers only the ids of the sessions, because a snapshot file has no passwords.
std::uint64_t hash_of_backup(const zookeeper::tree::Store& store) {
  Hasher hasher;
  store.tree().hash_into(hasher);
  for (const auto& session : store.sessions()) {
    hasher.add(static_cast<std::uint64_t>(session.first));
  }
  return hasher.value();
}

}  // namespace

TreeBackup::TreeBackup(Cluster& cluster, zookeeper::ZnodeService& service, const zookeeper::tree::Store& store)
    : cluster_(cluster), live_(store), min_zxid_(store.is_applying() ? 0 : store.zxid()) {
  record_live_hash();
  service.pin_records(Callback<group::PinnedRecords>::to<&TreeBackup::on_pinned>(this));
}

void TreeBackup::record_live_hash() {
  if (live_.is_readable()) {
    live_hashes_[live_.zxid()] = hash_of_backup(live_);
  }
}

void TreeBackup::on_pinned(std::uint64_t, group::PinnedRecords records) {
  if (!records.first->valid()) {
    cluster_.check(min_zxid_ == 0 ? "" : "ZK-10: a backup has no records");
    return;
  }
  record_live_hash();
  records_ = records.store;
  cursor_ = std::make_shared<zookeeper::files::SnapshotCursor>(*records_, std::move(records.first));
  read_next();
}

void TreeBackup::read_next() {
  records_->read_page_async(cursor_, 1, Callback<Result<env::RecordPage>>::to<&TreeBackup::on_page>(this));
}

void TreeBackup::on_page(std::uint64_t, Result<env::RecordPage> page) {
  if (!page) {
    cluster_.fail("ZK-10: a backup cannot be read: " + page.error().text);
    return;
  }
  file_ += page->bytes.substr(page->sizes.front().key);
  if (!page->is_last) {
    read_next();
    return;
  }
  if (const Status status = restore_and_compare(); !status) {
    cluster_.fail("ZK-10: the backup at zxid " + std::to_string(cursor_->zxid()) + ": " + status.error().text);
  }
  cursor_.reset();
}

Status TreeBackup::restore_and_compare() {
  namespace files = zookeeper::files;
  files::ServerState state;
  QUORATE_TRY(files::read_snapshot_file([this]() -> Result<std::string> { return std::exchange(file_, {}); }, state));
  state.zxid = cursor_->zxid();  // the importer takes it from the file's name
  if (state.zxid < min_zxid_ || !state.is_complete() || files::digest_of(state.tree) != cursor_->digest()) {
    return fail(ErrorCode::corrupt, "it is older than the request, lacks an ACL, or has the wrong digest");
  }
  const group::RecordSpace space{GroupId(1), group::kFirstGeneration};
  NullTreeObserver observer;
  zookeeper::tree::Store restored(GroupId(1), *records_, observer);
  restored.begin_restore(group::kFirstGeneration);
  QUORATE_TRY(files::write_records(state, space, LogIndex(1), [&](const Buffer& key, const Buffer& value) {
    return restored.restore(key.view().substr(group::kSpaceBytes), value.view());
  }));
  QUORATE_TRY(restored.finish_restore());
  restored.adopt_restored();
  const auto live = live_hashes_.find(restored.zxid());
  if (live == live_hashes_.end()) {
    return {};
  }
  ++cluster_.result().trace_points["sim.znode_backup_compared"];
  return live->second == hash_of_backup(restored) ? Status() : fail(ErrorCode::corrupt, "it restores another tree");
}

}  // namespace quorate::sim
