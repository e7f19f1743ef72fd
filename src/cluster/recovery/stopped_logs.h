#pragma once
// Decides whether the log of one stopped member has every acknowledged write of its group.
//
// It has them if it could win an election among the logs that are at hand (Ongaro's thesis, section 3.6.1). If a log
// can have gaps, no other log may have an entry that a new leader would prefer.
// Pure functions.

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "consensus/quorum/phase_sizes.h"
#include "group/lineage/lineage.h"

namespace quorate::cluster {

struct StoppedLog {
  std::string path;  ///< for errors
  NodeId member;
  group::Lineage lineage{};            ///< up to the first gap
  std::vector<EntryId> entries{};      ///< the last discarded entry and all later ones, also after a gap
  LogIndex committed{};                ///< as far as the member knew
  consensus::Membership membership{};  ///< the last one in the log, committed or not
  bool has_lost_entries = false;       ///< it may lack entries that it has confirmed, so its vote does not count
  bool is_quarantined = false;
};

struct ElectionRules {
  quorum::PhaseSizes sizes{};
  bool terms_rise = true;  ///< see consensus::CoreFactory::ids_identify_prefix
};

/// The newest of `logs`, which is not empty (newest_copy.h). A quarantined member comes last.
[[nodiscard]] const StoppedLog& newest_log(std::span<const StoppedLog> logs, const ElectionRules& rules);

/// Fails with `invalid`, and says why, unless newest_log() has every acknowledged write.
[[nodiscard]] Status check_has_all_writes(std::span<const StoppedLog> logs, const ElectionRules& rules);

}  // namespace quorate::cluster
