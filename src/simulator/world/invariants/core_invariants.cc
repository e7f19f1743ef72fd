#include "simulator/world/invariants/core_invariants.h"

#include <algorithm>
#include <utility>

#include "simulator/world/invariants/durable_before_send.h"
#include "simulator/world/invariants/durable_on_quorum.h"
#include "simulator/world/invariants/election_safety.h"
#include "simulator/world/invariants/epoch_without_gaps.h"
#include "simulator/world/invariants/follower_commit.h"
#include "simulator/world/invariants/leader_append_only.h"
#include "simulator/world/invariants/leader_completeness.h"
#include "simulator/world/invariants/log_matching.h"
#include "simulator/world/invariants/log_term_is_accepted.h"
#include "simulator/world/invariants/match_index_is_durable.h"
#include "simulator/world/invariants/membership_matches_log.h"
#include "simulator/world/invariants/monotonicity.h"
#include "simulator/world/invariants/one_change_at_a_time.h"
#include "simulator/world/invariants/one_value_per_cell.h"
#include "simulator/world/invariants/one_value_per_index.h"
#include "simulator/world/invariants/one_value_per_term.h"
#include "simulator/world/invariants/only_voters_elect.h"
#include "simulator/world/invariants/own_term_commit.h"
#include "simulator/world/invariants/primary_integrity.h"
#include "simulator/world/invariants/promise_kept.h"
#include "simulator/world/invariants/rollback_restores_membership.h"
#include "simulator/world/invariants/safe_cell_proposals.h"
#include "simulator/world/invariants/safe_proposals.h"
#include "simulator/world/invariants/vote_rule.h"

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
  all.push_back(std::make_unique<DurableBeforeSend>(logs, protocol.promise_in));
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

std::vector<std::unique_ptr<Invariant>> range_invariants(const consensus::CoreFactory& protocol,
                                                         const LogTracker& logs) {
  std::vector<std::unique_ptr<Invariant>> all;
  all.push_back(std::make_unique<ElectionSafety>());
  all.push_back(std::make_unique<LeaderCompleteness>());
  all.push_back(std::make_unique<OneValuePerIndex>(logs));
  if (protocol.vote_of != nullptr) {
    all.push_back(std::make_unique<VoteRule>(logs, protocol.vote_of));
  }
  return all;
}

std::string_view rule_of(std::string_view id) {
  static constexpr std::pair<std::string_view, std::string_view> kRules[] = {
      {"I-01", "no node's term, commit index or executed index decreases"},
      {"I-02", "a promise is on the sender's disk before its message is sent"},
      {"I-03", "all nodes execute the same changes in the same order"},
      {"I-05", "all committed data is on the disks of a quorum"},
      {"I-10", "a term has at most one leader"},
      {"I-11", "a leader never removes entries of its own log"},
      {"I-12", "logs that share an entry are equal up to it"},
      {"I-13", "each new leader has everything that was committed"},
      {"I-14", "a leader counts copies only of entries of its own term"},
      {"I-15", "if a leader believes that another node has an entry, it is on that node's disk"},
      {"I-16", "a node votes once a term, and only for a log as complete as its own"},
      {"I-17", "a leader that does not reach a quorum steps down"},
      {"I-20", "the members are changed one step at a time, and majorities always overlap"},
      {"I-21", "each node uses the newest membership in its log"},
      {"I-22", "only voters elect a leader"},
      {"I-23", "a membership change that is removed from the log is undone"},
      {"I-24", "nobody accepts a node that lost its data directory, and rolled-back disks never mix two histories"},
      {"I-37", "a new leader has everything of earlier terms that is ever committed"},
      {"I-38", "no log has an entry of a term that the node has not accepted"},
      {"I-39", "the entries of a term have no gaps, and begin with its leader's first one"},
      {"I-40", "each log index, or key, has one decided value"},
      {"I-41", "a term proposes one value for each log index, or key"},
      {"I-42", "no promise to a newer term is broken"},
      {"I-43", "nothing else is proposed where a value was decided"},
      {"I-44", "a follower commits only what a leader has committed"},
  };
  const auto* rule = std::ranges::find(kRules, id, [](const auto& known) { return known.first; });
  return rule == std::end(kRules) ? std::string_view() : rule->second;
}

}  // namespace quorate::sim
