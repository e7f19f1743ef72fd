#include "cluster/recovery/log_copy.h"

#include <utility>

#include "group/replica/log_reader.h"

namespace quorate::cluster {

LogCopy survey_log_end(group::Replica& replica) {
  consensus::CoreStatus status = replica.status();
  return {.last = group::LogReader::of(replica).last_entry(),
          .membership = std::move(status.membership),
          .is_damaged = status.loss.kind != consensus::Loss::Kind::none,
          .is_untrusted = replica.has_untrusted_state() || status.uncertain_tail};
}

LogCopy survey_log(group::Replica& replica) {
  group::LogReader& reader = group::LogReader::of(replica);
  group::LogHistory history = reader.history();
  group::SlotTerms slots = reader.slot_terms();
  LogCopy copy = survey_log_end(replica);
  copy.has_independent_slots = !slots.lineage.runs.empty();
  copy.committed = copy.has_independent_slots ? slots.committed : history.committed;
  copy.lineage = std::move(history.lineage);
  copy.uncommitted = std::move(slots.uncommitted);
  return copy;
}

}  // namespace quorate::cluster
