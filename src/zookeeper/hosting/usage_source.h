#pragma once
// The znodes for `quorate usage`. It reads their records, because only those are in the order of the paths.
//
// Paths are shown regardless of ACLs, so the caller needs the right to a backup.
// Owned by the hosted service, on the loop.

#include <cstdint>

#include "env/clock.h"
#include "env/record_store.h"
#include "usage/source.h"
#include "zookeeper/api/auth/backup_rights.h"
#include "zookeeper/service/znode_service.h"

namespace quorate::zookeeper {

class UsageSource final : public usage::Source {
 public:
  UsageSource(ZnodeService& tree, BackupRights& rights, env::RecordStore& records, const env::Clock& clock)
      : tree_(tree), rights_(rights), records_(records), clock_(clock) {}

  [[nodiscard]] Status authorize(const service::OperatorCaller& caller) override { return rights_.check(caller, {}); }
  void read_slice(usage::Scan& scan, Callback<Status> done) override;

 private:
  void on_written(std::uint64_t, group::PinnedRecords) { read_records(); }
  void read_records();
  void on_records(std::uint64_t, Result<env::RecordPage> records);

  ZnodeService& tree_;
  BackupRights& rights_;
  env::RecordStore& records_;
  const env::Clock& clock_;
  usage::Scan* scan_ = nullptr;  ///< of the slice in progress, like `done_`
  Callback<Status> done_;
};

}  // namespace quorate::zookeeper
