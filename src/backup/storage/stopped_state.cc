#include "backup/storage/stopped_state.h"

#include "backup/log_point.h"
#include "backup/replay.h"
#include "consensus/protocols/protocols.h"
#include "terminal/interruption.h"

namespace quorate::backup {
namespace {

constexpr std::size_t kMaxUnwrittenBytes = 8U << 20;

}  // namespace

Status StoppedState::open(std::span<const std::string> data_dirs) {
  QUORATE_TRY(cluster_.open(data_dirs));
  groups_ = cluster_.groups();
  const consensus::Protocol* const protocol = protocols::find(cluster_.identity().protocol);
  if (protocol == nullptr || !protocol->keeps_log() || !has(first_service_)) {
    return fail(ErrorCode::invalid,
                "'" + data_dirs.front() + "' has no log of " + std::string(first_service_.name) + "'s store");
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
    QUORATE_TRY(apply_entry(*state, entry.id, kind, entry.payload));
    unwritten_bytes += entry.payload.size();
    if (unwritten_bytes < kMaxUnwrittenBytes) {
      return {};
    }
    unwritten_bytes = 0;
    return write_records(*state);
  };
  QUORATE_TRY(member.read_log(log, *saved, apply));
  QUORATE_TRY(write_records(*state));
  QUORATE_TRY(member.check_is_stopped());
  const LogIndex applied = state->machine().applied();
  if (applied.is_none()) {
    return fail(ErrorCode::not_found, "'" + member.path() + "' has no data of " + name,
                "use another member, or --services");
  }
  const Result<server::StoppedCluster::NewestLog> store = newest_log_of(first_service_);
  QUORATE_TRY(store);
  const group::Lineage founding = store->member.lineage_of(store->log);
  return Rebuilt{{.service = name,
                  .timeline = timeline_name(member.identity().effective_cluster(), founding),
                  .position = position_in(member.lineage_of(log), applied),
                  .version = state->version()},
                 newest->has_all_writes};
}

std::unique_ptr<env::RecordCursor> StoppedState::scan(const Service& service) {
  const group::RecordSpace space{service.first_group_in(groups_), group::kFirstGeneration};
  return engine_.scan(space.first().view(), space.end_key().view());
}

}  // namespace quorate::backup
