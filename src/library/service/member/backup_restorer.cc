#include "library/service/member/backup_restorer.h"

#include <utility>

#include "codec/crc32c.h"
#include "codec/writer.h"
#include "group/restored_log.h"
#include "node/member_group.h"

namespace quorate::library {

Result<std::uint64_t> BackupRestorer::begin(const std::map<v1::GroupNumber, v1::Path>& backups, Callback<Status> done,
                                            GroupSource source) {
  done_ = done;
  Result<std::unique_ptr<RecordFile>> records = RecordFile::open(files_, loop_, clock_, entropy_);
  QUORATE_TRY(records);
  records_ = std::move(*records);
  codec::Writer checksums;
  for (const auto& [number, backup] : backups) {
    QUORATE_TRY(check_group_number(number));
    groups_.push_back(group_of(number));
    const Result<std::uint32_t> checksum = source(groups_.back(), backup, config_.group.files, files_, *records_);
    QUORATE_TRY(checksum);
    checksums.u32(number);
    checksums.u32(*checksum);
  }
  QUORATE_TRY(write_member_table());
  groups_.push_back(node::MemberGroup::kGroup);
  wal::Recovery recovery;
  const group::HostConfig& host = config_.node.host;
  Result<std::unique_ptr<wal::Log>> log =
      wal::Log::open(files_, loop_, clock_, entropy_, host.log_directory, host.log, recovery);
  QUORATE_TRY(log);
  log_ = std::move(*log);
  log_->set_events(this);
  records_->flush(Callback<Status>::to<&BackupRestorer::on_flushed>(this));
  return 1ULL << 32 | codec::crc32c(checksums.view());
}

Status BackupRestorer::write_member_table() {
  const cluster::ClusterIdentity& identity = config_.node.identity;
  cluster::MemberTable table;
  // With no node id, this command publishes no member's attributes; it only stores the initial members' URLs.
  table.apply(cluster::MemberTable::publication(NodeId(), 0, {}, identity.member_urls()).view());
  for (const GroupId group : groups_) {
    table.apply(cluster::MemberTable::listing(group, identity.first_membership()).view());
  }
  env::RecordBatch batch;
  cluster::MemberStateMachine::put_record({node::MemberGroup::kGroup, group::kFirstGeneration},
                                          group::kRestoredEntry.index, table, batch);
  return records_->write(std::move(batch));
}

void BackupRestorer::on_flushed(std::uint64_t, Status flushed) {
  if (!flushed) {
    done_(std::move(flushed));
    return;
  }
  for (const GroupId group : groups_) {
    log_->append(group, WriteSeq(1),
                 group::restored_log(config_.node.identity.first_membership(),
                                     config_.node.cores.state_after_snapshot(group::kRestoredEntry)));
  }
}

void BackupRestorer::on_durable(GroupId group, WriteSeq /*write_seq*/) {
  if (group == groups_.back()) {
    done_({});
  }
}

}  // namespace quorate::library
