#include "testing/world/invariants/of_cores.h"

#include "testing/world/invariants/commit_of_leader.h"
#include "testing/world/invariants/durable_before_revealed.h"
#include "testing/world/invariants/durable_on_quorum.h"
#include "testing/world/invariants/election_safety.h"
#include "testing/world/invariants/epoch_without_gaps.h"
#include "testing/world/invariants/history_is_accepted.h"
#include "testing/world/invariants/leader_append_only.h"
#include "testing/world/invariants/leader_completeness.h"
#include "testing/world/invariants/leader_knows_matches.h"
#include "testing/world/invariants/log_matching.h"
#include "testing/world/invariants/membership_of_log.h"
#include "testing/world/invariants/nothing_goes_back.h"
#include "testing/world/invariants/one_change_at_a_time.h"
#include "testing/world/invariants/one_value_per_cell.h"
#include "testing/world/invariants/one_value_per_index.h"
#include "testing/world/invariants/one_value_per_term.h"
#include "testing/world/invariants/only_voters_elect.h"
#include "testing/world/invariants/own_term_commit.h"
#include "testing/world/invariants/primary_integrity.h"
#include "testing/world/invariants/promise_kept.h"
#include "testing/world/invariants/rollback_restores_membership.h"
#include "testing/world/invariants/safe_cell_proposals.h"
#include "testing/world/invariants/safe_proposals.h"
#include "testing/world/invariants/vote_rule.h"

namespace quorate::sim {

std::vector<std::unique_ptr<Invariant>> invariants_of_cores(const consensus::CoreFactory& protocol,
                                                            const consensus::CoreConfig& config, const Ledger& ledger,
                                                            const MembershipLedger& memberships) {
  std::vector<std::unique_ptr<Invariant>> all;
  if (!protocol.keeps_log()) {
    all.push_back(std::make_unique<DurableBeforeRevealed>(ledger));
    all.push_back(std::make_unique<OneValuePerCell>());
    if (protocol.promise_in != nullptr) {
      all.push_back(std::make_unique<PromiseKept>(protocol.promise_in));
      all.push_back(std::make_unique<SafeCellProposals>(protocol.promise_in, config.quorum_sizes));
    }
    return all;
  }
  all.push_back(std::make_unique<ElectionSafety>());
  all.push_back(std::make_unique<NothingGoesBack>());
  all.push_back(std::make_unique<DurableBeforeRevealed>(ledger));
  if (protocol.commits_by_quorum) {
    all.push_back(std::make_unique<DurableOnQuorum>(ledger, protocol.ids_identify_prefix ? &memberships : nullptr,
                                                    config.quorum_sizes));
    all.push_back(std::make_unique<LeaderKnowsMatches>(ledger));
  }
  all.push_back(std::make_unique<MembershipOfLog>(memberships, protocol.ids_identify_prefix));
  if (protocol.promise_in != nullptr || protocol.vote_of != nullptr) {
    all.push_back(std::make_unique<OnlyVotersElect>(protocol, config.quorum_sizes));
  }
  if (protocol.ids_identify_prefix) {
    all.push_back(std::make_unique<OneChangeAtATime>(ledger, memberships));
    all.push_back(std::make_unique<RollbackRestoresMembership>(memberships));
    all.push_back(std::make_unique<LeaderCompleteness>());
    all.push_back(std::make_unique<OwnTermCommit>(ledger));
    all.push_back(std::make_unique<LeaderAppendOnly>(ledger));
    all.push_back(std::make_unique<LogMatching>(ledger));
    all.push_back(std::make_unique<EpochWithoutGaps>(ledger));
    all.push_back(std::make_unique<PrimaryIntegrity>(ledger));
    all.push_back(std::make_unique<HistoryIsAccepted>());
    all.push_back(std::make_unique<CommitOfLeader>());
  }
  all.push_back(std::make_unique<OneValuePerIndex>(ledger));
  all.push_back(std::make_unique<OneValuePerTerm>(ledger));
  all.push_back(std::make_unique<SafeProposals>(ledger));
  if (protocol.promise_in != nullptr) {
    all.push_back(std::make_unique<PromiseKept>(protocol.promise_in));
  }
  if (protocol.vote_of != nullptr) {
    all.push_back(std::make_unique<VoteRule>(ledger, protocol.vote_of));
  }
  return all;
}

}  // namespace quorate::sim
