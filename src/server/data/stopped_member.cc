#include "server/data/stopped_member.h"

#include <array>
#include <filesystem>
#include <utility>

#include "env/posix/entropy.h"
#include "env/rocksdb/closed_store.h"
#include "group/lineage/log_lineage.h"
#include "server/data/wal_directory.h"

namespace quorate::server {
namespace {

constexpr std::size_t kStoppedBytesAtOnce = 1U << 20;

}  // namespace

Status StoppedMember::open(const std::string& path) {
  std::error_code error;
  path_ = std::filesystem::is_directory(path + "/quorate", error) ? path + "/quorate" : path;
  QUORATE_TRY(read_identity());
  QUORATE_TRY(check_is_stopped());
  Result<std::unique_ptr<posix::EventLoop>> loop = posix::EventLoop::make();
  QUORATE_TRY(loop);
  loop_ = std::move(*loop);
  Result<std::unique_ptr<posix::PosixFiles>> files = posix::PosixFiles::open(path_, *loop_);
  QUORATE_TRY(files);
  files_ = std::move(*files);
  posix::SystemEntropy entropy;
  const wal::LogOptions options{.cache_bytes = 4 * kStoppedBytesAtOnce,
                                .recovered_kind = std::to_underlying(consensus::EntryKind::configuration)};
  Result<std::unique_ptr<wal::Log>> log =
      wal::Log::open(unchanged_.emplace(*files_), *loop_, *loop_, entropy, "log", options, recovery_);
  QUORATE_TRY(log);
  log_ = std::move(*log);
  std::erase_if(recovery_.groups, [](const wal::RecoveredGroup& group) { return group.is_removed; });
  return {};
}

Status StoppedMember::read_identity() {
  const Result<std::optional<posix::StoredIdentity>> stored = posix::DataDirectory::look(path_);
  QUORATE_TRY(stored);
  if (!*stored) {
    return fail(ErrorCode::invalid, "'" + path_ + "' is not a member's data directory");
  }
  if (!has_own_wal(path_, (*stored)->data_dir_id)) {
    return fail(ErrorCode::invalid, "'" + path_ +
                                        "/log' is a link that does not lead to this member's log. Copy the directory "
                                        "with the files behind its links, as `cp -aL` and `rsync -aL` do");
  }
  stored_ = **stored;
  return {};
}

Status StoppedMember::check_is_stopped() const {
  const Result<std::string> user = posix::DataDirectory::process_using(path_);
  QUORATE_TRY(user);
  if (!user->empty()) {
    return fail(ErrorCode::busy, "'" + path_ + "' is in use by process " + *user + ": stop the member first");
  }
  return {};
}

Status StoppedMember::check_log(const wal::RecoveredGroup& group) const {
  if (group.log_lost || !group.unreadable.empty()) {
    return fail(ErrorCode::corrupt,
                "the log of '" + path_ + "' is damaged: specify the data directory of another member");
  }
  return {};
}

group::Lineage StoppedMember::lineage_of(const wal::RecoveredGroup& group) const {
  return group::lineage_of(group, *log_);
}

group::RecordSpace StoppedMember::space_of(const wal::RecoveredGroup& group) {
  return {group.group, group.generation.is_none() ? group::kFirstGeneration : group.generation};
}

Status StoppedMember::scan_records(ByteView from, ByteView to,
                                   const std::function<Status(ByteView key, ByteView value)>& visit) const {
  if (std::error_code error; !std::filesystem::exists(path_ + "/engine", error)) {
    return {};  // read_log() fails unless the log is complete
  }
  return env::scan_rocksdb_files(path_ + "/engine", from, to, visit);
}

Result<std::optional<Buffer>> StoppedMember::read_record(const Buffer& key) const {
  std::optional<Buffer> record;
  const auto keep = [&record](ByteView, ByteView value) {
    record = Buffer::copy_of(value);
    return Status();
  };
  QUORATE_TRY(scan_records(key.view(), std::string(key.view()) + '\0', keep));
  return record;
}

Status StoppedMember::copy_records(const wal::RecoveredGroup& group, env::RecordStore& target) const {
  const group::RecordSpace source = space_of(group);
  const Buffer prefix = group::RecordSpace{group.group, group::kFirstGeneration}.first();
  env::RecordBatch batch;
  std::size_t bytes = 0;
  const auto copy = [&](ByteView key, ByteView value) -> Status {
    batch.put(Buffer::concat(std::array{prefix.view(), key.substr(group::kSpaceBytes)}), Buffer::copy_of(value));
    bytes += key.size() + value.size();
    if (bytes < kStoppedBytesAtOnce) {
      return {};
    }
    bytes = 0;
    return target.write(std::exchange(batch, {}));
  };
  QUORATE_TRY(scan_records(source.first().view(), source.end_key().view(), copy));
  return target.write(std::move(batch));
}

Status StoppedMember::read_log(const wal::RecoveredGroup& group, LogIndex applied,
                               const std::function<Status(const wal::LogEntry&)>& visit) {
  QUORATE_TRY(check_log(group));
  if (applied < group.discarded.index) {
    return fail(ErrorCode::corrupt, "the records in '" + path_ + "/engine' are older than the beginning of its log");
  }
  for (const LogIndex last = lineage_of(group).last().index; applied < last;) {
    std::vector<wal::LogEntry> entries;
    if (!log_->cached(group.group, applied.next(), last, kStoppedBytesAtOnce, entries)) {
      log_->fetch(group.group, applied.next(), last, kStoppedBytesAtOnce,
                  Callback<Status>::to<&StoppedMember::on_fetched>(this));
      loop_->run();
      QUORATE_TRY(fetched_);
    }
    for (const wal::LogEntry& entry : entries) {
      QUORATE_TRY(visit(entry));
      applied = entry.id.index;
    }
  }
  return {};
}

void StoppedMember::on_fetched(std::uint64_t, Status fetched) {
  fetched_ = std::move(fetched);
  loop_->stop();
}

}  // namespace quorate::server
