#pragma once
// The state of a stopped member's services, rebuilt in $TMPDIR from its records and its whole log. Blocking.

#include <memory>
#include <string>

#include "backup/scratch_engine.h"
#include "backup/services.h"
#include "backup/subcommands.h"
#include "server/data/stopped_member.h"

namespace quorate::backup_cli {

class StoppedState {
 public:
  [[nodiscard]] Status open(const std::string& data_dir);

  /// False for TiKV's key spaces, of which a member has only some ranges.
  [[nodiscard]] bool has(const Service& service) const { return log_of(service) != nullptr; }
  [[nodiscard]] bool has_ranges() const;
  /// Returns the service's name, timeline, position and version.
  [[nodiscard]] Result<archive::Part> rebuild(const Service& service);
  /// The records of a rebuilt service.
  [[nodiscard]] std::unique_ptr<env::RecordCursor> scan(const Service& service);

 private:
  [[nodiscard]] const wal::RecoveredGroup* log_of(const Service& service) const;

  server::StoppedMember member_;
  ScratchEngine engine_;
};

/// `quorate backup create --data-dir`.
[[nodiscard]] Status back_up_stopped_member(archive::ObjectStore& store, const Options& options);

}  // namespace quorate::backup_cli
