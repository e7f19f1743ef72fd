#include "backup/stopped_state.h"

#include <algorithm>
#include <cstdio>

#include "cluster/status.h"
#include "consensus/protocols/protocols.h"
#include "env/posix/entropy.h"
#include "group/range_groups.h"
#include "node/archive/log_point.h"
#include "node/archive/replay.h"
#include "range/client.h"
#include "server/command_line/output.h"
#include "server/data/rejoin.h"
#include "zookeeper/config/consensus_protocol.h"

namespace quorate::backup_cli {
namespace {

constexpr std::size_t kMaxUnwrittenBytes = 8U << 20;

Result<archive::Part> save_stopped_service(archive::ObjectStore& store, StoppedState& state, const Service& service,
                                           const std::string& backup) {
  Result<archive::Part> part = state.rebuild(service);
  QUORATE_TRY(part);
  part->backup = backup;
  part->time_ms = now_ms();
  part->lacks_quorum = true;
  archive::PartWriter out(store, *part);
  const std::unique_ptr<env::RecordCursor> records = state.scan(service);
  for (; records->valid(); records->next()) {
    QUORATE_TRY(out.add(records->key().substr(group::kSpaceBytes), records->value()));
  }
  QUORATE_TRY(records->status());
  QUORATE_TRY(out.flush());
  return out.part;
}

Status save_stopped_services(archive::ObjectStore& store, StoppedState& state, const Options& options,
                             const std::string& backup) {
  std::vector<archive::Part> parts;
  for (const Service& service : kServices) {
    const bool is_wanted =
        options.services.empty() ? state.has(service) : std::ranges::count(options.services, service.name) != 0;
    if (is_wanted) {
      const Result<archive::Part> part = save_stopped_service(store, state, service, backup);
      QUORATE_TRY(part);
      print_line(part->service + ": " + size_text(part->bytes) + ", " + version_text(part->service, part->version));
      parts.push_back(*part);
    }
  }
  if (options.services.empty() && state.has_ranges()) {
    print_line("ranges: NOT saved, because a member has only some of them");
  }
  return archive::write_manifest(store, parts);
}

}  // namespace

Status StoppedState::open(const std::string& data_dir) {
  QUORATE_TRY(member_.open(data_dir));
  const consensus::Protocol* const protocol = protocols::find(member_.identity().protocol);
  if (protocol == nullptr || !protocol->keeps_log() || !has(*find_service(kEtcd))) {
    return fail(ErrorCode::invalid, "'" + data_dir + "' has no log of etcd's store");
  }
  if (server::is_quarantined(member_.path()).value_or(false)) {
    std::fputs("warning: this member is quarantined, so its history differs from the cluster's\n", stderr);
  }
  return engine_.open();
}

const wal::RecoveredGroup* StoppedState::log_of(const Service& service) const {
  for (const wal::RecoveredGroup& log : member_.groups()) {
    const bool is_store = service.name == kEtcd && log.group == node::kFirstGroup;
    const bool is_tree = service.name == kTree && zookeeper::is_zookeeper_group(log.group);
    if (is_store || is_tree) {
      return &log;
    }
  }
  return nullptr;
}

bool StoppedState::has_ranges() const {
  return std::ranges::any_of(member_.groups(), group::is_range, &wal::RecoveredGroup::group);
}

Result<archive::Part> StoppedState::rebuild(const Service& service) {
  const std::string name(service.name);
  const wal::RecoveredGroup* const log = log_of(service);
  if (log == nullptr) {
    return fail(ErrorCode::invalid, name + " cannot be saved from '" + member_.path() + "'", "see --services");
  }
  QUORATE_TRY(member_.copy_records(*log, engine_));
  const std::unique_ptr<group::OfflineState> state = service.make_state(log->group, engine_);
  const Result<LogIndex> saved = state->machine().recover(group::kFirstGeneration);
  QUORATE_TRY(saved);
  std::size_t unwritten_bytes = 0;
  const auto apply = [&](const wal::LogEntry& entry) -> Status {
    if (range_cli::is_interrupted()) {
      return fail(ErrorCode::io, "interrupted");
    }
    const auto kind = static_cast<consensus::EntryKind>(entry.kind);
    if (kind == consensus::EntryKind::command) {
      QUORATE_TRY(state->author_of(entry.payload.view()));  // fails for a command of a newer version
    }
    QUORATE_TRY(archive::apply_entry(*state, entry.id, kind, entry.payload));
    unwritten_bytes += entry.payload.size();
    if (unwritten_bytes < kMaxUnwrittenBytes) {
      return {};
    }
    unwritten_bytes = 0;
    return archive::write_records(*state);
  };
  QUORATE_TRY(member_.read_log(*log, *saved, apply));
  QUORATE_TRY(archive::write_records(*state));
  QUORATE_TRY(member_.check_is_stopped());
  const LogIndex applied = state->machine().applied();
  if (applied.is_none()) {
    return fail(ErrorCode::not_found, "'" + member_.path() + "' has no data of " + name,
                "use another member, or --services");
  }
  const group::Lineage founding = member_.lineage_of(*log_of(*find_service(kEtcd)));
  return archive::Part{.service = name,
                       .timeline = archive::timeline_name(member_.identity().effective_cluster(), founding),
                       .position = archive::position_in(member_.lineage_of(*log), applied),
                       .version = state->version()};
}

std::unique_ptr<env::RecordCursor> StoppedState::scan(const Service& service) {
  const group::RecordSpace space{log_of(service)->group, group::kFirstGeneration};
  return engine_.scan(space.first().view(), space.end_key().view());
}

Status back_up_stopped_member(archive::ObjectStore& store, const Options& options) {
  QUORATE_TRY(archive::Catalog::read(store));  // checks the encryption key
  StoppedState state;
  QUORATE_TRY(state.open(options.data_dir));
  const std::string backup = archive::backup_id(now_ms(), static_cast<std::uint32_t>(posix::SystemEntropy().next()));
  if (const Status saved = save_stopped_services(store, state, options, backup); !saved) {
    static_cast<void>(archive::remove_backup(store, backup));
    return saved;
  }
  print_line("created backup " + backup);
  return {};
}

}  // namespace quorate::backup_cli
