#include <utility>
#include <vector>

#include "backup/log_replay.h"
#include "etcd/backup/adapter.h"
#include "etcd/store/store.h"
#include "etcd/wire/reply.h"

namespace quorate::etcd {
namespace {

using quorate::backup::KeyEvent;

/// Empty unless the command ends a lease.
std::string_view end_of_lease_in(ByteView bytes) {
  const Result<store::Command> command = store::decode_command(bytes);
  if (!command || command->header.kind != std::to_underlying(store::CommandKind::lease_revoke)) {
    return {};
  }
  return store::expired_in(command->header).is_none() ? "lease revoked" : "lease expired";
}

Result<KeyEvent> read_event(store::Store& kv_store, store::Revision at) {
  const env::Lookup record = kv_store.record_at(at, kv_store.compact_revision(), {});
  wire::KeyValue kv;
  if (record.state != env::Lookup::State::value || !wire::read_key_value(record.value.view(), kv)) {
    return fail(ErrorCode::io, "a restored record cannot be read back", "check the local disk");
  }
  if (kv.version == 0) {  // a tombstone has only its key
    return KeyEvent{.kind = KeyEvent::Kind::deleted, .key = std::string(kv.key), .version = at.main};
  }
  return KeyEvent{.kind = kv.version == 1 ? KeyEvent::Kind::created : KeyEvent::Kind::changed,
                  .key = std::string(kv.key),
                  .value = std::string(kv.value),
                  .version = at.main};
}

}  // namespace

/// The records are read before the next command, so a compaction cannot have removed them.
Status trace_command(group::OfflineState& state, EntryId id, const Buffer& command,
                     const quorate::backup::KeyScope& scope, const quorate::backup::ReportEvent& report) {
  std::vector<std::int64_t> sub_revisions;  // of the changes in scope
  std::int64_t changes = 0;
  const auto on_change = [&](ByteView key) {
    if (scope.is_exact ? key == scope.key : key.starts_with(scope.key)) {
      sub_revisions.push_back(changes);
    }
    ++changes;
  };
  QUORATE_TRY(quorate::backup::apply_observed(state, id, command, on_change));
  auto& kv_store = static_cast<store::Store&>(state.machine());
  for (const std::int64_t sub_revision : sub_revisions) {
    Result<KeyEvent> event = read_event(kv_store, {kv_store.revision(), sub_revision});
    QUORATE_TRY(event);
    event->detail = end_of_lease_in(command.view());
    report(std::move(*event));
  }
  return {};
}

}  // namespace quorate::etcd
