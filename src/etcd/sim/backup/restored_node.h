#pragma once
// Sets up the disks and records of a simulated cluster as `quorate snapshot restore` would: the backup's records, and
// an empty log that begins after kRestoredEntry, a placeholder entry for the whole backup.

#include <string_view>
#include <utility>

#include "etcd/files/backup/importer.h"
#include "simulator/sim/cluster.h"

namespace quorate::sim {

/// The only group that a backup restores.
inline constexpr GroupId kRestoredGroup{1};

class BatchSink final : public group::RecordSink {
 public:
  Status put(Buffer key, Buffer value) override {
    batch.put(std::move(key), std::move(value));
    return {};
  }
  env::RecordBatch batch;
};

/// Restores every server from the backup `file`, with all as voters. Call it before any event is scheduled. Fails if
/// the backup is damaged or lacks a part of the state.
[[nodiscard]] Result<etcd::backup::ImportStats> restore_cluster(Cluster& cluster, std::string_view file, Random random);
/// Like restore_cluster(), from records.
[[nodiscard]] Status restore_records(Cluster& cluster, const env::RecordBatch& records, Random random);

}  // namespace quorate::sim
