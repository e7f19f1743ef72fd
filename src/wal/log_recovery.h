#pragma once
// Opens the log: finds and reads its segments, decides where it ends, and prepares it for appending.
//
// Invariants:
// 1. Recovering twice gives the same result, even after a crash in between. A truncation (cut) is recorded in the next
//    segment's header, and nothing in the truncated segment is overwritten.
// 2. Everything that recovery reports is durable when it returns.
// 3. Damage that cannot be an incomplete write is reported with segment and offset. LogDamage determines which groups
//    it affects.
// If no part of the log can be trusted, the error says what to do. Blocking; runs before the node serves requests.

#include <cstdint>
#include <string>

#include "base/result.h"
#include "env/entropy.h"
#include "env/files.h"
#include "wal/log.h"
#include "wal/log_table.h"
#include "wal/segment_files.h"
#include "wal/segment_liveness.h"

namespace quorate::wal {

/// The state of the log's tail after recovery, from which appending continues.
struct LogTail {
  std::uint64_t first_live = 1;  ///< the oldest segment that is needed, according to the last batch
  /// The oldest segment to keep on disk. It may precede `first_live`, because a later recovery could find the last
  /// batch damaged and would then need older segments.
  std::uint64_t kept_from = 1;
  /// True if the log's last writes are damaged, and it is not known yet whether acknowledged data was lost.
  bool uncertain = false;
  std::uint64_t first_damaged = 0;  ///< the oldest damaged segment; 0: none
};

/// Fills `segments`, `liveness` and `index` from `directory`. Creates an empty log if there is none.
[[nodiscard]] Result<LogTail> recover_log(env::FileSystem& files, env::Entropy& entropy, const std::string& directory,
                                          const LogOptions& options, SegmentFiles& segments, Liveness& liveness,
                                          LogTable& index, Recovery& recovery);

}  // namespace quorate::wal
