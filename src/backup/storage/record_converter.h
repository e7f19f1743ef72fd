#pragma once
// Sorts the records of a service with one log, and converts them to a part (old_backup.h).
//
// The records may arrive in any order, and need not fit in memory. Blocking.

#include <cstdint>

#include "backup/part.h"
#include "backup/storage/scratch_engine.h"
#include "group/restored_log.h"
#include "group/state_machine/record_sink.h"
#include "node/context/service.h"

namespace quorate::backup {

class RecordConverter final : public group::RecordSink {
 public:
  /// The space that all keys must be in.
  static constexpr group::RecordSpace kSpace{node::kFirstGroup, group::kFirstGeneration};

  [[nodiscard]] Status open() { return engine_.open(); }
  Status put(Buffer key, Buffer value) override;
  /// Writes the records to `store`, and returns the completed `part`.
  [[nodiscard]] Result<Part> finish(ObjectStore& store, Part part, const char* service, std::int64_t version);

 private:
  ScratchEngine engine_;
};

}  // namespace quorate::backup
