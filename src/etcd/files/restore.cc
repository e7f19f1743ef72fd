#include "etcd/files/restore.h"

#include "codec/crc32c.h"
#include "etcd/files/snapshot_file.h"
#include "group/restored_log.h"
#include "server/members/new_member.h"

namespace quorate::etcd {

Result<RestoredMember> restore_snapshot(const RestoreOptions& options) {
  Result<server::MemberPlan> plan = server::plan_member(options.member, options.identity);
  QUORATE_TRY(plan);
  if (!plan->protocol->keeps_log()) {
    return fail(ErrorCode::invalid, "--consensus=" + std::string(plan->protocol->name()) +
                                        " does not serve etcd's API, so it cannot be bootstrapped from a snapshot");
  }
  // Verify the whole file before creating anything from it.
  const Result<SnapshotStatus> checked = read_snapshot_status(options.file, options.needs_checksum);
  QUORATE_TRY(checked);
  const std::int64_t revision = checked->stats.revision + options.bump_revision;
  std::uint32_t hash = options.content_hash.value_or(checked->stats.hash);
  for (const Buffer& command : options.commands_to_replay) {
    hash = codec::crc32c(command.view(), hash);
  }
  plan->restored = std::uint64_t{hash} << 32U | (static_cast<std::uint64_t>(revision) & 0xFFFF'FFFFU);
  if (options.standby) {  // see DataIdentity::effective_cluster()
    plan->restored = plan->identity.cluster.value() ^ options.standby->cluster.value();
  }
  RestoredMember member{.revision = revision, .cluster = {}, .member = plan->identity.self};
  const auto write_records = [&](group::RecordSink& sink) -> Status {
    Result<SnapshotFile> file = SnapshotFile::open(options.file);
    QUORATE_TRY(file);
    const Result<backup::ImportStats> stats = file->import(backup::Importer(
        {kRestoredGroup, group::kFirstGeneration}, group::kRestoredEntry.index, &sink, options.bump_revision));
    QUORATE_TRY(stats);
    member.revision = stats->revision;
    return !options.standby ? Status()
                            : backup::make_standby({kRestoredGroup, group::kFirstGeneration}, options.standby->learner,
                                                   options.standby->index, stats->alarms, sink);
  };
  const server::NewGroup groups[] = {{kRestoredGroup, plan->protocol, write_records, options.commands_to_replay}};
  const Result<ClusterId> cluster = server::create_member(*plan, groups);
  QUORATE_TRY(cluster);
  member.cluster = *cluster;
  return member;
}

Status write_empty_store(group::RecordSink& sink) {
  QUORATE_TRY(backup::Importer({kRestoredGroup, group::kFirstGeneration}, group::kRestoredEntry.index, &sink).finish());
  return {};
}

}  // namespace quorate::etcd
