#include "etcd/sim/backup/restored_node.h"

#include <string>
#include <utility>

#include "base/assert.h"
#include "codec/sha256.h"
#include "etcd/files/bbolt/reader.h"
#include "group/restored_log.h"
#include "simulator/world/node_env.h"

namespace quorate::sim {
namespace {

class FileInMemory final : public etcd::bbolt::Source {
 public:
  explicit FileInMemory(std::string_view bytes) : bytes_(bytes) {}
  [[nodiscard]] std::uint64_t size_bytes() const override { return bytes_.size(); }
  [[nodiscard]] Result<std::string> read(std::uint64_t offset, std::size_t size) override {
    return std::string(bytes_.substr(offset, size));
  }

 private:
  std::string_view bytes_;
};

Result<std::string_view> database_of(std::string_view file) {
  if (file.size() < codec::kSha256Bytes) {
    return fail(ErrorCode::corrupt, "the backup has no sum");
  }
  const std::string_view database = file.substr(0, file.size() - codec::kSha256Bytes);
  if (codec::sha256(database) != file.substr(database.size())) {
    return fail(ErrorCode::corrupt, "the backup does not have the sum at its end");
  }
  return database;
}

/// Writes the first frame of a log, and waits for the disk.
class FirstFrame final : wal::LogEvents {
 public:
  Status write(Cluster& cluster, Disk& disk, Random random, std::vector<wal::LogOp> ops) {
    const ClockBehaviour clock;
    NodeEnv env(cluster.queue(), Owner{}, random, clock);
    wal::Recovery recovery;
    const Result<std::unique_ptr<wal::Log>> log =
        wal::Log::open(disk, env, env, env, "log", cluster.settings().log, recovery);
    QUORATE_TRY(log);
    (*log)->set_events(this);
    (*log)->append(kRestoredGroup, WriteSeq(1), std::move(ops));
    while (!cluster.queue().empty()) {  // also completes the preallocation of log segments
      cluster.queue().pop().action();
    }
    (*log)->set_events(nullptr);
    QUORATE_ASSERT(is_done_, "a disk completes every write");
    return outcome_;
  }

 private:
  void on_durable(GroupId, WriteSeq) override { is_done_ = true; }
  void on_log_failed(const Error& error) override {
    is_done_ = true;
    outcome_ = std::unexpected(error);
  }

  bool is_done_ = false;
  Status outcome_;
};

}  // namespace

Result<etcd::backup::ImportStats> restore_cluster(Cluster& cluster, std::string_view file, Random random) {
  const Result<std::string_view> database = database_of(file);
  QUORATE_TRY(database);
  FileInMemory source(*database);
  Result<etcd::bbolt::Reader> reader = etcd::bbolt::Reader::open(source);
  QUORATE_TRY(reader);
  BatchSink sink;
  etcd::backup::Importer importer({kRestoredGroup, group::kFirstGeneration}, group::kRestoredEntry.index, &sink);
  QUORATE_TRY(reader->walk(importer));
  const Result<etcd::backup::ImportStats> stats = importer.finish();
  QUORATE_TRY(stats);
  QUORATE_TRY(restore_records(cluster, sink.batch, random));
  return stats;
}

Status restore_records(Cluster& cluster, const env::RecordBatch& records, Random random) {
  const NodeSettings& settings = cluster.settings();
  const consensus::Membership members{.voters = cluster.initial_members(), .weights = settings.weights};
  const Buffer state = settings.factory.state_after_snapshot(group::kRestoredEntry);
  for (Server* server : cluster.servers()) {
    env::MemoryRecords& engine = *server->directory().records;
    engine.apply(records);
    engine.set_flushed(engine.applied());
    QUORATE_TRY(FirstFrame().write(cluster, server->disk(), random, group::restored_log(members, state)));
    server->disk().on_process_crash();
  }
  return {};
}

}  // namespace quorate::sim
