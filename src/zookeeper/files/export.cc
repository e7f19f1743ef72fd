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
#include "env/posix/data_directory.h"
#include "env/posix/entropy.h"
#include "env/posix/files.h"
#include "env/posix/loop.h"
#include "env/posix/system_error.h"
#include "env/rocksdb/store.h"
#include "server/data/dry_run_file_system.h"
#include "server/data/wal_directory.h"
#include "wal/log.h"
#include "zookeeper/config/consensus_protocol.h"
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
  std::string path;  ///< the data directory
  ClusterId cluster;
  wal::RecoveredGroup group;
  [[nodiscard]] EntryId last() const { return group.entries.empty() ? group.discarded : group.entries.back().id; }
};

/// Checks that `path` is the data directory of a stopped member, and returns its cluster id.
Result<ClusterId> check_directory(const std::string& path) {
  const Result<std::optional<posix::StoredIdentity>> identity = posix::DataDirectory::look(path);
  QUORATE_TRY(identity);
  if (!*identity) {
    return fail(ErrorCode::invalid, "'" + path + "' is not a member's data directory");
  }
  const Result<std::string> user = posix::DataDirectory::process_using(path);
  QUORATE_TRY(user);
  if (!user->empty()) {
    return fail(ErrorCode::busy, "'" + path + "' is in use by process " + *user + ": stop all members first");
  }
  if (!server::has_own_wal(path, (*identity)->data_dir_id)) {
    return fail(ErrorCode::invalid, "'" + path +
                                        "/log' is a link that does not lead to this member's log. Copy the directory "
                                        "with the files behind its links, as `cp -aL` and `rsync -aL` do");
  }
  return (*identity)->who.effective_cluster();
}

/// Reads the znode group's log from a member's WAL. `named` is a data directory, or the dataDir of a zoo.cfg.
Result<TreeLog> read_tree_log(const std::string& named) {
  std::error_code error;
  const std::string path = fs::is_directory(named + "/quorate", error) ? named + "/quorate" : named;
  const Result<ClusterId> cluster = check_directory(path);
  QUORATE_TRY(cluster);
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  const Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(path, **loop);
  QUORATE_TRY(files);
  server::DryRunFileSystem unchanged(**files);
  posix::SystemEntropy entropy;
  wal::Recovery recovery;
  const Result<std::unique_ptr<wal::Log>> log = wal::Log::open(unchanged, **loop, **loop, entropy, "log", {}, recovery);
  QUORATE_TRY(log);
  const auto tree = std::ranges::find_if(recovery.groups, is_zookeeper_group, &wal::RecoveredGroup::group);
  if (tree == recovery.groups.end()) {
    return fail(ErrorCode::not_found, "'" + path + "' has no ZooKeeper tree");
  }
  if (tree->log_lost || !tree->unreadable.empty()) {
    return fail(ErrorCode::corrupt,
                "the log of '" + path + "' is damaged: specify the data directory of another member");
  }
  return TreeLog{path, *cluster, std::move(*tree)};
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
        env::open_rocksdb_store(log_.path + "/engine", {}, std::move(hooks));
    QUORATE_TRY(records);
    records_ = std::move(*records);
    store_ = std::make_unique<tree::Store>(log_.group.group, *records_, clients_);
    QUORATE_TRY(store_->recover(log_.group.generation.is_none() ? group::kFirstGeneration : log_.group.generation));
    if (store_->applied() < log_.group.discarded.index) {
      return fail(ErrorCode::corrupt,
                  "the records in '" + log_.path + "/engine' are older than the beginning of its log");
    }
    for (const wal::LogEntry& entry : log_.group.entries) {
      if (entry.id.index <= store_->applied()) {
        continue;
      }
      if (entry.kind != std::to_underlying(consensus::EntryKind::command)) {
        store_->skip(entry.id.index);
        continue;
      }
      group::Work work;
      while (store_->apply(entry.id, entry.payload, work, {}) != group::WorkStatus::done) {
      }
    }
    return {};
  }

  [[nodiscard]] const tree::Store& store() const { return *store_; }

 private:
  const TreeLog log_;
  NoClients clients_;
  std::unique_ptr<posix::EventLoop> loop_;
  std::unique_ptr<env::RecordStore> records_;
  std::unique_ptr<tree::Store> store_;
};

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
  if (fs::exists(folder, error) && !fs::is_empty(folder, error)) {
    return fail(ErrorCode::already_exists, "'" + folder + "' is not empty: specify an empty dataDir");
  }
  std::vector<TreeLog> logs;
  for (const std::string& path : directories) {
    Result<TreeLog> log = read_tree_log(path);
    QUORATE_TRY(log);
    if (!logs.empty() && log->cluster != logs.front().cluster) {
      return fail(ErrorCode::invalid,
                  "'" + logs.front().path + "' and '" + log->path + "' belong to different clusters");
    }
    logs.push_back(std::move(*log));
  }
  TreeLog& newest_log = *std::ranges::max_element(
      logs, {}, [](const TreeLog& log) { return std::pair(log.last().term, log.last().index); });
  ExportedTree result{.source = newest_log.path};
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
  result.nodes = store.tree().nodes().size();
  result.ephemerals = store.tree().ephemerals();
  result.with_time_to_live = store.tree().owned_by(tree::Tree::kTimeToLive).size();
  result.sessions = content.sessions.size();
  result.zxid = store.zxid();
  result.digest = files::digest_of(store.tree());
  return result;
}

}  // namespace quorate::zookeeper
