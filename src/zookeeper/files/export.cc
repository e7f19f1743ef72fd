#include "zookeeper/files/export.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <unistd.h>

#include "consensus/contract/entry.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "env/posix/system_error.h"
#include "env/rocksdb/store.h"
#include "server/data/stopped_member.h"
#include "server/data/wal_directory.h"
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

struct TreeLog {
  std::unique_ptr<server::StoppedMember> member;
  const wal::RecoveredGroup& group;
  [[nodiscard]] EntryId last() const { return member->lineage_of(group).last(); }
  [[nodiscard]] ClusterId cluster() const { return member->identity().effective_cluster(); }
};

Result<TreeLog> read_tree_log(const std::string& path) {
  auto member = std::make_unique<server::StoppedMember>();
  QUORATE_TRY(member->open(path));
  const auto tree = std::ranges::find_if(member->groups(), is_zookeeper_group, &wal::RecoveredGroup::group);
  if (tree == member->groups().end()) {
    return fail(ErrorCode::not_found, "'" + member->path() + "' has no ZooKeeper tree");
  }
  QUORATE_TRY(member->check_log(*tree));
  return TreeLog{std::move(member), *tree};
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
        env::open_rocksdb_store(log_.member->path() + "/engine", {}, std::move(hooks));
    QUORATE_TRY(records);
    records_ = std::move(*records);
    store_ = std::make_unique<tree::Store>(log_.group.group, *records_, clients_);
    const auto generation = log_.group.generation.is_none() ? group::kFirstGeneration : log_.group.generation;
    QUORATE_TRY(store_->recover(generation));
    return log_.member->read_log(log_.group, store_->applied(), [this](const wal::LogEntry& entry) {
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

/// Writes the file atomically.
Status write_file(const std::string& path, const files::SnapshotContent& content) {
  const std::string unfinished = path + ".unfinished";
  const auto failed = [&] { return std::unexpected(posix::system_error("write '" + path + "'", errno)); };
  const posix::Descriptor file(::open(unfinished.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600));
  if (!file.is_open()) {
    return failed();
  }
  QUORATE_TRY(files::write_snapshot_file(content, [&](ByteView bytes) -> Status {
    while (!bytes.empty()) {
      const ssize_t written = ::write(file.get(), bytes.data(), bytes.size());
      if (written < 0) {
        return failed();
      }
      bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return {};
  }));
  if (::fsync(file.get()) != 0 || std::rename(unfinished.c_str(), path.c_str()) != 0) {
    return failed();
  }
  return {};
}

}  // namespace

Result<ExportedTree> export_zookeeper(std::span<const std::string> directories, const std::string& target) {
  const std::string folder = target + "/version-2";
  std::error_code error;
  if (has_zookeeper_files(folder)) {
    return fail(ErrorCode::already_exists, "'" + folder + "' is not empty: specify an empty dataDir");
  }
  std::vector<TreeLog> logs;
  for (const std::string& path : directories) {
    Result<TreeLog> log = read_tree_log(path);
    QUORATE_TRY(log);
    if (!logs.empty() && log->cluster() != logs.front().cluster()) {
      return fail(ErrorCode::invalid, "'" + logs.front().member->path() + "' and '" + log->member->path() +
                                          "' belong to different clusters");
    }
    logs.push_back(std::move(*log));
  }
  TreeLog& newest_log = *std::ranges::max_element(
      logs, {}, [](const TreeLog& log) { return std::pair(log.last().term, log.last().index); });
  ExportedTree result{.source = newest_log.member->path()};
  StoppedTree stopped(std::move(newest_log));
  QUORATE_TRY(stopped.open());
  const tree::Store& store = stopped.store();
  files::SnapshotContent content{store.tree(), {}, store.zxid()};
  for (const auto& [id, session] : store.sessions()) {
    content.sessions[id] = session.timeout_ms;
  }
  fs::create_directories(folder, error);
  result.file = folder + "/" + files::snapshot_name(store.zxid());
  QUORATE_TRY(write_file(result.file, content));
  QUORATE_TRY(server::sync_directory(folder));  // the snapshot must be durable before ZooKeeper may start
  if (const fs::path fence = fs::path(folder) / kFenceLog; !fs::remove(fence, error) && error) {
    return std::unexpected(posix::system_error("remove '" + fence.string() + "'", error.value()));
  }
  result.nodes = store.tree().nodes().size();
  result.ephemerals = store.tree().ephemerals();
  result.with_time_to_live = store.tree().owned_by(tree::Tree::kTimeToLive).size();
  result.sessions = content.sessions.size();
  result.zxid = store.zxid();
  result.digest = files::digest_of(store.tree());
  return result;
}

}  // namespace quorate::zookeeper
