#include "cluster/recovery/stopped_logs.h"

#include <algorithm>

#include "base/text.h"
#include "cluster/recovery/newest_copy.h"
#include "consensus/contract/recency.h"

namespace quorate::cluster {
namespace {

/// True if a new leader with both logs would keep what `log` has. Only for protocols whose terms need not rise.
bool supersedes(const StoppedLog& log, const StoppedLog& other) {
  return std::ranges::all_of(other.entries, [&log](EntryId entry) {
    return entry.index <= log.committed || log.lineage.term_at(entry.index) >= entry.term;
  });
}

Status check_one_history(const StoppedLog& newest, const StoppedLog& other, const ElectionRules& rules) {
  const std::string both = "'" + newest.path + "' and '" + other.path + "'";
  const LogIndex committed = std::min(newest.committed, other.committed);
  const bool lacks_committed = newest.lineage.last().index < other.committed && rules.terms_rise;
  const bool loses_election =
      rules.terms_rise && consensus::is_more_recent(other.lineage.last(), newest.lineage.last());
  if (lacks_committed || loses_election ||
      !group::find_fork(newest.lineage, other.lineage, committed, rules.terms_rise).is_none()) {
    return fail(ErrorCode::invalid, both + " have different histories");
  }
  if (!rules.terms_rise && !supersedes(newest, other)) {
    return fail(ErrorCode::invalid, both + " each have entries that the other lacks, until they run together again");
  }
  return {};
}

Status check_election_quorum(std::span<const StoppedLog> logs, const StoppedLog& newest, const ElectionRules& rules) {
  const consensus::Membership& members = newest.membership;
  if (members.voters.empty()) {
    return fail(ErrorCode::invalid, "'" + newest.path + "' has not received the list of voters");
  }
  const auto is_present = [logs](NodeId voter) {
    return std::ranges::any_of(logs, [voter](const StoppedLog& log) {
      return log.member == voter && !log.has_lost_entries && !log.is_quarantined;
    });
  };
  const auto has_phase_1_quorum = [&](const std::vector<NodeId>& voters) {
    const auto present = static_cast<std::size_t>(std::ranges::count_if(voters, is_present));
    return voters.empty() || present >= rules.sizes.phase_1_of(voters.size());
  };
  const bool has_quorum =
      rules.sizes.are_majorities()
          ? quorum::has_quorum({members.voters, members.outgoing_voters, members.weights}, is_present)
          : has_phase_1_quorum(members.voters) && has_phase_1_quorum(members.outgoing_voters);
  if (has_quorum) {
    return {};
  }
  std::vector<NodeId> missing = members.all_nodes();
  std::erase_if(missing, [&members](NodeId node) { return !members.is_voter(node); });
  const std::size_t voters = missing.size();
  std::erase_if(missing, is_present);
  return fail(ErrorCode::invalid, "these are the intact directories of only " +
                                      std::to_string(voters - missing.size()) + " of " + std::to_string(voters) +
                                      " voters, which is no quorum (missing: " +
                                      join(missing, ", ", [](NodeId node) { return hex(node.value()); }) + ")");
}

}  // namespace

const StoppedLog& newest_log(std::span<const StoppedLog> logs, const ElectionRules& rules) {
  const bool are_all_quarantined = std::ranges::all_of(logs, &StoppedLog::is_quarantined);
  std::vector<const StoppedLog*> eligible;
  for (const StoppedLog& log : logs) {
    if (!log.is_quarantined || are_all_quarantined) {
      eligible.push_back(&log);
    }
  }
  const auto candidate_of = [&rules](const StoppedLog& log) {
    return Candidate{{.last = log.lineage.last(),
                      .committed = log.committed,
                      .lineage = log.lineage,
                      .has_independent_slots = !rules.terms_rise}};
  };
  const auto supersedes_all = [&](const StoppedLog& log) {
    return rules.terms_rise ||
           std::ranges::all_of(eligible, [&log](const StoppedLog* other) { return supersedes(log, *other); });
  };
  return *choose_newest(eligible, candidate_of, supersedes_all);
}

Status check_has_all_writes(std::span<const StoppedLog> logs, const ElectionRules& rules) {
  const StoppedLog& newest = newest_log(logs, rules);
  for (const StoppedLog& log : logs) {
    if (log.is_quarantined) {
      return fail(ErrorCode::invalid, "'" + log.path + "' is quarantined, so its history differs from the cluster's");
    }
    if (&log != &newest) {
      QUORATE_TRY(check_one_history(newest, log, rules));
    }
  }
  return check_election_quorum(logs, newest, rules);
}

}  // namespace quorate::cluster
