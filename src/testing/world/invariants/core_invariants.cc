#include "testing/world/invariants/core_invariants.h"

#include "testing/world/invariants/durable_before_send.h"
#include "testing/world/invariants/durable_on_quorum.h"
#include "testing/world/invariants/election_safety.h"
#include "testing/world/invariants/epoch_without_gaps.h"
#include "testing/world/invariants/follower_commit.h"
#include "testing/world/invariants/leader_append_only.h"
#include "testing/world/invariants/leader_completeness.h"
#include "testing/world/invariants/log_matching.h"
#include "testing/world/invariants/log_term_is_accepted.h"
#include "testing/world/invariants/match_index_is_durable.h"
#include "testing/world/invariants/membership_matches_log.h"
#include "testing/world/invariants/monotonicity.h"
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

std::vector<std::unique_ptr<Invariant>> core_invariants(const consensus::CoreFactory& protocol,
                                                        const consensus::CoreConfig& config, const LogTracker& logs,
                                                        const MembershipTracker& memberships) {
  std::vector<std::unique_ptr<Invariant>> all;
  if (!protocol.keeps_log()) {
    all.push_back(std::make_unique<DurableBeforeSend>(logs));
    all.push_back(std::make_unique<OneValuePerCell>());
    if (protocol.promise_in != nullptr) {
      all.push_back(std::make_unique<PromiseKept>(protocol.promise_in));
      all.push_back(std::make_unique<SafeCellProposals>(protocol.promise_in, config.quorum_sizes));
    }
    return all;
  }
  all.push_back(std::make_unique<ElectionSafety>());
  all.push_back(std::make_unique<Monotonicity>());
  all.push_back(std::make_unique<DurableBeforeSend>(logs));
  if (protocol.commits_by_quorum) {
    all.push_back(std::make_unique<DurableOnQuorum>(logs, protocol.ids_identify_prefix ? &memberships : nullptr,
                                                    config.quorum_sizes));
    all.push_back(std::make_unique<MatchIndexIsDurable>(logs));
  }
  all.push_back(std::make_unique<MembershipMatchesLog>(memberships, protocol.ids_identify_prefix));
  if (protocol.promise_in != nullptr || protocol.vote_of != nullptr) {
    all.push_back(std::make_unique<OnlyVotersElect>(protocol, config.quorum_sizes));
  }
  if (protocol.ids_identify_prefix) {
    all.push_back(std::make_unique<OneChangeAtATime>(logs, memberships));
    all.push_back(std::make_unique<RollbackRestoresMembership>(memberships));
    all.push_back(std::make_unique<LeaderCompleteness>());
    all.push_back(std::make_unique<OwnTermCommit>(logs));
    all.push_back(std::make_unique<LeaderAppendOnly>(logs));
    all.push_back(std::make_unique<LogMatching>(logs));
    all.push_back(std::make_unique<EpochWithoutGaps>(logs));
    all.push_back(std::make_unique<PrimaryIntegrity>(logs));
    all.push_back(std::make_unique<LogTermIsAccepted>());
    all.push_back(std::make_unique<FollowerCommit>());
  }
  all.push_back(std::make_unique<OneValuePerIndex>(logs));
  all.push_back(std::make_unique<OneValuePerTerm>(logs));
  all.push_back(std::make_unique<SafeProposals>(logs));
  if (protocol.promise_in != nullptr) {
    all.push_back(std::make_unique<PromiseKept>(protocol.promise_in));
  }
  if (protocol.vote_of != nullptr) {
    all.push_back(std::make_unique<VoteRule>(logs, protocol.vote_of));
  }
  return all;
}

}  // namespace quorate::sim
