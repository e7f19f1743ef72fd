#include "zookeeper/files/export.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include "consensus/contract/entry.h"
#include "env/posix/file_replacement.h"
#include "env/posix/loop.h"
#include "env/posix/system_error.h"
#include "env/rocksdb/store.h"
#include "wal/log.h"
#include "zookeeper/config/consensus_protocol.h"
#include "zookeeper/config/zookeeper_fence.h"
#include "zookeeper/files/format/server_state.h"
#include "zookeeper/files/format/snapshot.h"
#include "zookeeper/tree/store.h"

namespace quorate::zookeeper {
namespace {

namespace fs = std::filesystem;

/// An observer that ignores all events.
class NoClients final : public tree::StoreObserver {
 public:
  bool wants_reply(const group::RequestOrigin&) const override { return false; }
  void on_changes(std::int64_t, std::span<const tree::Change>) override {}
  void on_session_connected(std::int64_t, const tree::Session&) override {}
  void on_session_ended(std::int64_t) override {}
  void on_reply(const group::RequestOrigin&, tree::Reply) override {}
  void on_replaced() override {}
};

using TreeLog = server::StoppedCluster::NewestLog;

Result<TreeLog> find_tree_log(server::StoppedCluster& cluster) {
  const std::vector<GroupId> groups = cluster.groups();
  if (std::ranges::none_of(groups, is_zookeeper_group)) {
    return fail(ErrorCode::not_found, "the cluster in these directories has no ZooKeeper tree");
  }
  const Result<const consensus::Protocol*> protocol = choose_zookeeper_protocol("", groups);
  QUORATE_TRY(protocol);
  return cluster.newest_log_of(zookeeper_group_of(**protocol), **protocol);
}

/// A stopped member's tree with its whole log applied. Keeps the storage engine open.
class StoppedTree {
 public:
  explicit StoppedTree(TreeLog log) : log_(std::move(log)) {}

  Status open() {
    Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
    QUORATE_TRY(loop);
    loop_ = std::move(*loop);
    env::EngineHooks hooks;
    hooks.post = [task_runner = loop_->shared_task_runner()](std::function<void()> work) {
      task_runner->post(std::move(work));
    };
    hooks.failed = [](const Error&) {};  // no write can fail, because the export writes nothing
    Result<std::unique_ptr<env::RecordStore>> records =
        env::open_rocksdb_store(log_.member.path() + "/engine", {.is_offline = true}, std::move(hooks));
    QUORATE_TRY(records);
    records_ = std::move(*records);
    store_ = std::make_unique<tree::Store>(log_.log.group, *records_, clients_);
    const auto generation = log_.log.generation.is_none() ? group::kFirstGeneration : log_.log.generation;
    QUORATE_TRY(store_->recover(generation));
    return log_.member.read_log(log_.log, store_->applied(), [this](const wal::LogEntry& entry) {
      if (entry.kind != std::to_underlying(consensus::EntryKind::command)) {
        store_->skip(entry.id.index);
        return Status();
      }
      group::Work work;
      while (store_->apply(entry.id, entry.payload, work, {}) != group::WorkStatus::done) {
      }
      return Status();
    });
  }

  [[nodiscard]] const tree::Store& store() const { return *store_; }

 private:
  const TreeLog log_;
  NoClients clients_;
  std::unique_ptr<posix::EventLoop> loop_;
  std::unique_ptr<env::RecordStore> records_;
  std::unique_ptr<tree::Store> store_;
};

/// True if `folder` has anything but the fence.
bool has_zookeeper_files(const std::string& folder) {
  std::error_code error;
  for (fs::directory_iterator at(folder, error); !error && at != fs::directory_iterator(); at.increment(error)) {
    if (at->path().filename() != kFenceLog) {
      return true;
    }
  }
  return false;
}

Status write_file(const std::string& path, const files::SnapshotContent& content) {
  Result<posix::FileReplacement> file = posix::FileReplacement::begin(path, {.suffix = ".unfinished"});
  QUORATE_TRY(file);
  QUORATE_TRY(files::write_snapshot_file(content, [&file](ByteView bytes) { return file->append(bytes); }));
  return file->commit();
}

}  // namespace

Result<ExportedTree> export_zookeeper(server::StoppedCluster& cluster, const ExportOptions& options) {
  const std::string folder = options.target + "/version-2";
  std::error_code error;
  if (has_zookeeper_files(folder)) {
    return fail(ErrorCode::already_exists, "'" + folder + "' is not empty: specify an empty dataDir");
  }
  const Result<TreeLog> newest = find_tree_log(cluster);
  QUORATE_TRY(newest);
  if (!newest->has_all_writes && !options.accepts_lost_writes) {
    return std::unexpected(server::explain_missing_writes(newest->has_all_writes.error()));
  }
  ExportedTree result{.source = newest->member.path(), .file = {}, .has_all_writes = newest->has_all_writes};
  StoppedTree stopped(*newest);
  QUORATE_TRY(stopped.open());
  const tree::Store& store = stopped.store();
  result.with_time_to_live = store.tree().owned_by(tree::Tree::kTimeToLive).size();
  if (result.with_time_to_live > 0 && !options.accepts_ttl_nodes) {
    return fail(ErrorCode::invalid,
                "znodes with a TTL: " + std::to_string(result.with_time_to_live) +
                    ". By default, ZooKeeper treats them as ephemeral and deletes them",
                "set extendedTypesEnabled=true in the zoo.cfg of every server, and add --accept ttl-nodes");
  }
  files::SnapshotContent content{store.tree(), {}, store.zxid()};
  for (const auto& [id, session] : store.sessions()) {
    content.sessions[id] = session.timeout_ms;
  }
  fs::create_directories(folder, error);
  result.file = folder + "/" + files::snapshot_name(store.zxid());
  QUORATE_TRY(write_file(result.file, content));  // the snapshot must be durable before ZooKeeper may start
  if (const fs::path fence = fs::path(folder) / kFenceLog; !fs::remove(fence, error) && error) {
    return std::unexpected(posix::system_error("remove '" + fence.string() + "'", error.value()));
  }
  result.nodes = store.tree().nodes().size();
  result.ephemerals = store.tree().ephemerals();
  result.sessions = content.sessions.size();
  result.zxid = store.zxid();
  result.digest = files::digest_of(store.tree());
  return result;
}

}  // namespace quorate::zookeeper
