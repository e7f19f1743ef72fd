// `quorate backup create --data-dir`.

#include <algorithm>

#include "backup/services.h"
#include "backup/storage/stopped_state.h"
#include "backup/subcommands.h"
#include "base/size_text.h"
#include "env/posix/entropy.h"
#include "server/command_line/output.h"

namespace quorate::backup_cli {
namespace {

Result<backup::Part> save_stopped_service(backup::ObjectStore& store, backup::StoppedState& state,
                                          const Service& service, const std::string& backup) {
  Result<backup::StoppedState::Rebuilt> rebuilt = state.rebuild(service);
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

Status save_stopped_services(backup::ObjectStore& store, backup::StoppedState& state, const Options& options,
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

Status back_up_stopped_members(backup::ObjectStore& store, const Options& options) {
  QUORATE_TRY(backup::Catalog::read(store));  // checks the encryption key
  backup::StoppedState state(etcd::backup_service(), options.accepts_lost_writes || options.lacks_quorum);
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
