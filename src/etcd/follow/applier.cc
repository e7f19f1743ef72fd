#include "etcd/follow/applier.h"

#include <utility>
#include <vector>

#include "etcd/files/backup/wal_commands.h"

namespace quorate::etcd::follow {
namespace {

using store::StandbyCommand;
using Action = StandbyCommand::Action;

struct Batch {
  std::vector<StandbyCommand> commands;
  std::vector<Buffer> payloads;  ///< the commands point into these
};

Result<Batch> convert(std::span<const EtcdEntry> entries, const StandbyStatus& status, backup::HashPassword hash,
                      EtcdVersion version) {
  backup::Alarms alarms;
  for (const store::Alarm& alarm : status.alarms) {
    alarms.emplace(alarm.type, alarm.member);
  }
  backup::EtcdCommands converter(alarms, hash, version.refuses_nested_puts());
  Batch batch;
  std::uint64_t previous = status.index;
  for (const EtcdEntry& entry : entries) {
    const Result<std::optional<Buffer>> converted = converter.convert(entry);
    QUORATE_TRY(converted);
    StandbyCommand command{.learner = status.learner, .previous = previous, .index = entry.index};
    if (*converted) {
      command.payload = batch.payloads.emplace_back(**converted).view();
    } else if (converter.alarms() != alarms) {
      alarms = converter.alarms();
      command.action = Action::alarms;
      command.alarms = backup::store_alarms(alarms);
    } else if (&entry != &entries.back()) {
      continue;  // the next command skips this entry
    }
    batch.commands.push_back(std::move(command));
    previous = entry.index;
  }
  return batch;
}

}  // namespace

Status Applier::write(std::span<const StandbyCommand> commands) {
  status_.reset();
  Result<StandbyStatus> status = standby_.write(commands);
  QUORATE_TRY(status);
  if (status->learner != learner_) {
    return fail(ErrorCode::foreign, "the cluster at --to was not imported from this follower's seed");
  }
  status_ = std::move(*status);
  return log_.release(status_->index);
}

Result<bool> Applier::step(bool reports_heartbeat) {
  if (!status_) {
    QUORATE_TRY(write({}));
  }
  if (status_->phase != store::StandbyState::Phase::following) {
    return false;
  }
  const Result<std::vector<EtcdEntry>> entries = log_.read(status_->index);
  QUORATE_TRY(entries);
  Result<Batch> batch = convert(*entries, *status_, hash_, version_);
  QUORATE_TRY(batch);
  for (StandbyCommand& command : batch->commands) {
    command.revoke_rules = version_.has_new_revoke_rules() ? store::RevokeRules::etcd : store::RevokeRules::old_etcd;
  }
  if (reports_heartbeat) {
    if (const LogStatus log = log_.status(); std::exchange(reported_messages_, log.messages) != log.messages) {
      batch->commands.push_back({.action = Action::heartbeat, .learner = learner_, .index = log.etcd_commit});
    }
  }
  if (!batch->commands.empty()) {
    QUORATE_TRY(write(batch->commands));
  }
  return !entries->empty();
}

}  // namespace quorate::etcd::follow
