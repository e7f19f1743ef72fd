#include "backup/stopped_state.h"

#include <algorithm>

#include "backup/log_point.h"
#include "backup/replay.h"
#include "cluster/status.h"
#include "consensus/protocols/protocols.h"
#include "env/posix/entropy.h"
#include "server/command_line/output.h"
#include "terminal/interruption.h"

namespace quorate::backup_cli {
namespace {

constexpr std::size_t kMaxUnwrittenBytes = 8U << 20;

Result<backup::Part> save_stopped_service(backup::ObjectStore& store, StoppedState& state, const Service& service,
                                          const std::string& backup) {
  Result<StoppedState::Rebuilt> rebuilt = state.rebuild(service);
  QUORATE_TRY(rebuilt);
  backup::Part& part = rebuilt->part;
  if (!rebuilt->has_all_writes) {
    print_line(part.service + " may lack acknowledged writes: " + rebuilt->has_all_writes.error().text);
  }
  part.backup = backup;
  part.time_ms = now_ms();
  part.lacks_quorum = true;  // no running quorum confirms that the state is that of this time
  backup::PartWriter out(store, part);
  const std::unique_ptr<env::RecordCursor> records = state.scan(service);
  for (; records->valid(); records->next()) {
    QUORATE_TRY(out.add(records->key().substr(group::kSpaceBytes), records->value()));
  }
  QUORATE_TRY(records->status());
  QUORATE_TRY(out.flush());
  return out.part;
}

Status save_stopped_services(backup::ObjectStore& store, StoppedState& state, const Options& options,
                             const std::string& backup) {
  std::vector<backup::Part> parts;
  for (const Service& service : kServices) {
    const bool is_wanted =
        options.services.empty() ? state.has(service) : std::ranges::count(options.services, service.name) != 0;
    if (!is_wanted) {
      continue;
    }
    if (!service.has_log() && options.services.empty()) {
      print_line(std::string(service.name) + ": NOT saved, because a member has only some of them");
      continue;
    }
    const Result<backup::Part> part = save_stopped_service(store, state, service, backup);
    QUORATE_TRY(part);
    print_line(part->service + ": " + size_text(part->bytes) + ", " + version_text(part->service, part->version));
    parts.push_back(*part);
  }
  return backup::write_manifest(store, parts);
}

}  // namespace

Status StoppedState::open(std::span<const std::string> data_dirs) {
  QUORATE_TRY(cluster_.open(data_dirs));
  groups_ = cluster_.groups();
  const consensus::Protocol* const protocol = protocols::find(cluster_.identity().protocol);
  if (protocol == nullptr || !protocol->keeps_log() || !has(*find_service(kEtcd))) {
    return fail(ErrorCode::invalid, "'" + data_dirs.front() + "' has no log of etcd's store");
  }
  return engine_.open();
}

Result<server::StoppedCluster::NewestLog> StoppedState::newest_log_of(const Service& service) {
  if (!service.has_log() || !has(service)) {
    return fail(ErrorCode::invalid, std::string(service.name) + " cannot be saved from these directories",
                "see --services");
  }
  const Result<const consensus::Protocol*> protocol =
      service.own_protocol != nullptr ? service.own_protocol(groups_) : protocols::find(cluster_.identity().protocol);
  QUORATE_TRY(protocol);
  return cluster_.newest_log_of(service.first_group_in(groups_), **protocol);
}

Result<StoppedState::Rebuilt> StoppedState::rebuild(const Service& service) {
  const std::string name(service.name);
  const Result<server::StoppedCluster::NewestLog> newest = newest_log_of(service);
  QUORATE_TRY(newest);
  if (!newest->has_all_writes && !accepts_lost_writes_) {
    return std::unexpected(server::explain_missing_writes(newest->has_all_writes.error()));
  }
  server::StoppedMember& member = newest->member;
  const wal::RecoveredGroup& log = newest->log;
  QUORATE_TRY(member.copy_records(log, engine_));
  const std::unique_ptr<group::OfflineState> state = service.make_state(log.group, engine_);
  const Result<LogIndex> saved = state->machine().recover(group::kFirstGeneration);
  QUORATE_TRY(saved);
  std::size_t unwritten_bytes = 0;
  const auto apply = [&](const wal::LogEntry& entry) -> Status {
    if (is_interrupted()) {
      return fail(ErrorCode::io, "interrupted");
    }
    const auto kind = static_cast<consensus::EntryKind>(entry.kind);
    if (kind == consensus::EntryKind::command) {
      QUORATE_TRY(state->author_of(entry.payload.view()));  // fails for a command of a newer version
    }
    QUORATE_TRY(backup::apply_entry(*state, entry.id, kind, entry.payload));
    unwritten_bytes += entry.payload.size();
    if (unwritten_bytes < kMaxUnwrittenBytes) {
      return {};
    }
    unwritten_bytes = 0;
    return backup::write_records(*state);
  };
  QUORATE_TRY(member.read_log(log, *saved, apply));
  QUORATE_TRY(backup::write_records(*state));
  QUORATE_TRY(member.check_is_stopped());
  const LogIndex applied = state->machine().applied();
  if (applied.is_none()) {
    return fail(ErrorCode::not_found, "'" + member.path() + "' has no data of " + name,
                "use another member, or --services");
  }
  const Result<server::StoppedCluster::NewestLog> store = newest_log_of(*find_service(kEtcd));
  QUORATE_TRY(store);
  const group::Lineage founding = store->member.lineage_of(store->log);
  return Rebuilt{{.service = name,
                  .timeline = backup::timeline_name(member.identity().effective_cluster(), founding),
                  .position = backup::position_in(member.lineage_of(log), applied),
                  .version = state->version()},
                 newest->has_all_writes};
}

std::unique_ptr<env::RecordCursor> StoppedState::scan(const Service& service) {
  const group::RecordSpace space{service.first_group_in(groups_), group::kFirstGeneration};
  return engine_.scan(space.first().view(), space.end_key().view());
}

Status back_up_stopped_members(backup::ObjectStore& store, const Options& options) {
  QUORATE_TRY(backup::Catalog::read(store));  // checks the encryption key
  StoppedState state(options.accepts_lost_writes || options.lacks_quorum);
  QUORATE_TRY(state.open(options.data_dirs));
  const std::string backup = backup::backup_id(now_ms(), static_cast<std::uint32_t>(posix::SystemEntropy().next()));
  if (const Status saved = save_stopped_services(store, state, options, backup); !saved) {
    static_cast<void>(backup::remove_backup(store, backup));
    return saved;
  }
  print_line("created backup " + backup);
  return {};
}

}  // namespace quorate::backup_cli
