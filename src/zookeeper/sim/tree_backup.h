#pragma once
// Streams a snapshot file from a serving member, restores it as the importer does, and checks the result (ZK-10).
//
// The member pins its records some time after the request. The file must therefore be no older than the request. If its
// zxid is that of the live tree at the request or at the pin, the trees and sessions must be equal.
// Owned by the TreeService, because the cursor must not outlive the record store.

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "simulator/sim/cluster.h"
#include "zookeeper/files/format/snapshot_cursor.h"
#include "zookeeper/service/znode_service.h"
#include "zookeeper/tree/store.h"

namespace quorate::sim {

class TreeBackup {
 public:
  /// `store` is the state machine of `service`, and must not be empty.
  TreeBackup(Cluster& cluster, zookeeper::ZnodeService& service, const zookeeper::tree::Store& store);
  TreeBackup(const TreeBackup&) = delete;
  TreeBackup& operator=(const TreeBackup&) = delete;

 private:
  void record_live_hash();
  void on_pinned(std::uint64_t, group::PinnedRecords records);
  void read_next();
  void on_page(std::uint64_t, Result<env::RecordPage> page);
  [[nodiscard]] Status restore_and_compare();

  Cluster& cluster_;
  const zookeeper::tree::Store& live_;
  const std::int64_t min_zxid_;
  std::map<std::int64_t, std::uint64_t> live_hashes_;  ///< by zxid
  env::RecordStore* records_ = nullptr;
  std::shared_ptr<zookeeper::files::SnapshotCursor> cursor_;
  std::string file_;
};

}  // namespace quorate::sim
