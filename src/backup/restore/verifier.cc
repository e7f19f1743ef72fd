#include "backup/restore/verifier.h"

#include "backup/audit.h"
#include "backup/restore/past_state.h"
#include "base/utc_text.h"

namespace quorate::backup {

Result<std::string> Verifier::verify(const Window& window, const Service& service, env::RecordStore& records) {
  const Part& part = window.part;
  if (!service.has_log()) {
    if (const Status restored = service.restore_alone(store_, part, records); !restored) {
      return with_advice(restored.error(), catalog_, RestorePoint::end_of(window));
    }
    return service.version_text(part.version);
  }
  PastState past(store_, service, GroupId(1), records);
  QUORATE_TRY(past.go_to(catalog_, RestorePoint::start_of(window)));
  auto& snapshots = snapshots_[{part.timeline, part.service}];
  snapshots.insert({part.position.index, {&part, past.replay.state_hash()}});
  std::string equals;
  for (const auto& [index, other] : snapshots) {
    if (other.part != &part && index >= part.position.index && index <= window.end()) {
      QUORATE_TRY(past.go_to(catalog_, {&window, index, window.end_ms}));
      if (!past.replay.position().matches(other.part->position)) {
        continue;  // the disks were rolled back between the two backups
      }
      if (past.replay.state_hash() != other.hash) {
        static_cast<void>(record_verdict(store_, *other.part, false));
        return fail(ErrorCode::corrupt,
                    "it differs from backup " + other.part->backup + " at log index " + std::to_string(index.value()),
                    "run `quorate replica compare`");
      }
      equals = "; agrees with backup " + other.part->backup;
    }
  }
  QUORATE_TRY(past.go_to(catalog_, RestorePoint::end_of(window)));
  if (window.is_broken()) {
    return fail(ErrorCode::not_found, "its log is missing after " + precise_utc_text(window.end_ms));
  }
  return service.version_text(past.state->version()) + equals;
}

}  // namespace quorate::backup
