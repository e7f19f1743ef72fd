#include "server/members/new_member.h"

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <utility>

#include "env/posix/data_directory.h"
#include "env/posix/entropy.h"
#include "env/posix/file_replacement.h"
#include "env/posix/loop.h"
#include "env/posix/system_error.h"
#include "env/rocksdb/store.h"
#include "group/restored_log.h"
#include "server/config/consensus_protocol.h"
#include "server/config/quorum_sizes.h"
#include "server/data/etcd_fence.h"
#include "server/data/wal_directory.h"
#include "wal/log.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kBatchBytes = 4U << 20;
/// The WAL segment size here is the smallest that --log-segment-bytes allows, because zero-filling a segment takes time
/// and clients may be waiting. Once started, the new member prepares segments of its configured size.
constexpr std::uint64_t kSegmentBytes = 8U << 20;

/// Writes records to the engine in batches. The meta record, which makes them a valid state, is written last.
class EngineSink final : public group::RecordSink {
 public:
  explicit EngineSink(env::RecordStore& records) : records_(records) {}
  Status put(Buffer key, Buffer value) override {
    bytes_ += key.size() + value.size();
    batch_.put(std::move(key), std::move(value));
    return bytes_ >= kBatchBytes ? write() : Status();
  }
  Status write() {
    bytes_ = 0;
    return records_.write(std::exchange(batch_, {}));
  }

 private:
  env::RecordStore& records_;
  env::RecordBatch batch_;
  std::size_t bytes_ = 0;
};

/// A data directory that is being created: its loop, engine and log.
class NewDirectory final : wal::LogEvents {
 public:
  explicit NewDirectory(std::string path) : path_(std::move(path)) {}

  Result<ClusterId> fill(const MemberPlan& plan, std::span<const NewGroup> groups) {
    Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
    QUORATE_TRY(loop);
    loop_ = std::move(*loop);
    const posix::DataIdentity who{.cluster = plan.identity.cluster,
                                  .member = plan.identity.self,
                                  .protocol = std::string(plan.protocol->name()),
                                  .restored = plan.restored == 0 ? 1 : plan.restored,
                                  .quorum_sizes = plan.identity.quorum_sizes};
    const Result<posix::DataDirectory> directory = posix::DataDirectory::open(path_, who, origin_of(plan.identity));
    QUORATE_TRY(directory);
    const Result<posix::Descriptor> log_lock =
        prepare_wal_directory(path_, plan.options->wal_dir, directory->data_dir_id());
    QUORATE_TRY(log_lock);
    if (plan.options->may_replace_etcd()) {
      QUORATE_TRY(fence_etcd(path_));
    }
    if (!plan.engine.empty() && ::rename(plan.engine.c_str(), (path_ + "/engine").c_str()) != 0) {
      return std::unexpected(posix::system_error("move '" + plan.engine + "' into '" + path_ + "'", errno));
    }
    QUORATE_TRY(write_records(groups));
    QUORATE_TRY(write_log(plan.identity, groups));
    QUORATE_TRY(posix::sync_directory(path_));
    return directory->cluster();
  }

 private:
  void on_durable(GroupId group, WriteSeq write) override {
    if (group == last_group_ && write == last_write_) {
      loop_->stop();
    }
  }
  void on_log_failed(const Error& error) override { end(std::unexpected(error)); }
  void on_flushed(std::uint64_t, Status flushed) { end(std::move(flushed)); }
  void end(Status outcome) {
    outcome_ = std::move(outcome);
    loop_->stop();
  }

  Status write_records(std::span<const NewGroup> groups) {
    env::EngineHooks hooks;
    hooks.post = [task_runner = loop_->shared_task_runner()](std::function<void()> work) {
      task_runner->post(std::move(work));
    };
    hooks.failed = [this](const Error& reason) { end(std::unexpected(reason)); };
    const Result<std::unique_ptr<env::RecordStore>> records =
        env::open_rocksdb_store(path_ + "/engine", {.is_offline = true}, std::move(hooks));
    QUORATE_TRY(records);
    EngineSink sink(**records);
    for (const NewGroup& group : groups) {
      if (group.write_records) {
        QUORATE_TRY(group.write_records(sink));
      }
    }
    QUORATE_TRY(sink.write());
    (*records)->flush(Callback<Status>::to<&NewDirectory::on_flushed>(this));
    loop_->run();
    return outcome_;
  }

  Status write_log(const ClusterIdentity& identity, std::span<const NewGroup> groups) {
    const Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(path_, *loop_);
    QUORATE_TRY(files);
    posix::SystemEntropy entropy;
    wal::Recovery recovery;
    const Result<std::unique_ptr<wal::Log>> log =
        wal::Log::open(**files, *loop_, *loop_, entropy, "log", {.segment_bytes = kSegmentBytes}, recovery);
    QUORATE_TRY(log);
    (*log)->set_events(this);
    for (const NewGroup& group : groups) {
      consensus::Membership membership =
          group.voters.empty() ? identity.first_membership() : consensus::Membership{.voters = group.voters};
      membership.weights = group.weights;
      last_group_ = group.group;
      last_write_ = WriteSeq();
      const auto append = [&](std::vector<wal::LogOp> ops) {
        last_write_ = last_write_.next();
        (*log)->append(group.group, last_write_, std::move(ops));
      };
      if (group.kept_log.empty()) {
        append(group::restored_log(membership, group.protocol->cores.state_after_snapshot(group::kRestoredEntry)));
      }
      for (const wal::LogOp& op : group.kept_log) {
        append({op});
      }
      for (std::size_t i = 0; i < group.later.size(); ++i) {
        append({group::restored_command(i + 1, group.later[i])});
      }
      loop_->run();
      if (!outcome_) {
        break;
      }
    }
    (*log)->set_events(nullptr);
    return outcome_;
  }

  const std::string path_;
  std::unique_ptr<posix::EventLoop> loop_;
  GroupId last_group_;
  WriteSeq last_write_;
  Status outcome_;
};

/// Removes the directory, and its WAL if that is in `wal_dir`. The directory may be inside one that is imported, where
/// somebody else could have forged it. So its link decides nothing, and only files of a WAL are removed.
void remove_unfinished(const std::string& directory, const std::string& wal_dir) {
  std::error_code error;
  if (fs::is_symlink(directory + "/log", error) && fs::equivalent(directory + "/log", wal_dir, error)) {
    for (const fs::directory_entry& entry : fs::directory_iterator(wal_dir, error)) {
      const std::string name = entry.path().filename();
      if (name.starts_with("segment-") || name == "owner" || name == "owner.new" || is_etcd_fence_name(name)) {
        fs::remove(entry.path(), error);
      }
    }
  }
  fs::remove_all(directory, error);
}

/// The data directory's path, without a trailing slash.
fs::path target_of(const MemberOptions& options) {
  const fs::path target(options.data_dir);
  return target.has_filename() ? target : target.parent_path();
}

std::string unfinished_of(const MemberOptions& options) { return target_of(options).string() + ".restoring"; }

}  // namespace

Result<MemberPlan> plan_member(const MemberOptions& options, std::optional<ClusterIdentity> given) {
  const fs::path target = target_of(options);
  std::error_code error;
  if (fs::exists(target, error) && (!fs::is_directory(target, error) || !fs::is_empty(target, error))) {
    return fail(ErrorCode::already_exists, "data directory '" + target.string() +
                                               "' is not empty; a restore creates a new cluster: specify another "
                                               "directory with --data-dir");
  }
  const Result<const consensus::Protocol*> protocol = choose_protocol(options);
  QUORATE_TRY(protocol);
  if (given) {
    const Result<quorum::PhaseSizes> sizes = sizes_of_new_cluster(options, **protocol, given->members.size());
    QUORATE_TRY(sizes);
    given->quorum_sizes = *sizes;
  }
  Result<ClusterIdentity> identity = given ? std::move(*given) : bootstrap_cluster(options, **protocol);
  QUORATE_TRY(identity);
  return MemberPlan{&options, *protocol, std::move(*identity), 0};
}

Status try_directories(const MemberPlan& plan) {
  const std::string unfinished = unfinished_of(*plan.options);
  remove_unfinished(unfinished, plan.options->wal_dir);
  const Result<ClusterId> filled = NewDirectory(unfinished).fill(plan, {});
  remove_unfinished(unfinished, plan.options->wal_dir);
  QUORATE_TRY(filled);
  return {};
}

Result<ClusterId> create_member(const MemberPlan& plan, std::span<const NewGroup> groups) {
  const fs::path target = target_of(*plan.options);
  const std::string unfinished = unfinished_of(*plan.options);
  remove_unfinished(unfinished, plan.options->wal_dir);  // left by an interrupted restore
  Result<ClusterId> cluster = NewDirectory(unfinished).fill(plan, groups);
  if (cluster && ::rename(unfinished.c_str(), target.c_str()) != 0) {
    cluster = std::unexpected(posix::system_error("rename '" + unfinished + "' to '" + target.string() + "'", errno));
  }
  if (!cluster) {
    remove_unfinished(unfinished, plan.options->wal_dir);
    return cluster;
  }
  QUORATE_TRY(posix::sync_directory(target / ".."));
  return cluster;
}

}  // namespace quorate::server
