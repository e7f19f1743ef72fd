#include "group/lineage/stopped_logs.h"

#include <algorithm>
#include <tuple>

#include "base/text.h"

namespace quorate::group {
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
  if (lacks_committed || !find_fork(newest.lineage, other.lineage, committed, rules.terms_rise).is_none()) {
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
  return *std::ranges::max_element(logs, {}, [&](const StoppedLog& log) {
    const auto is_superseded = [&log](const StoppedLog& other) {
      return other.is_quarantined || supersedes(log, other);
    };
    const EntryId last = log.lineage.last();
    return std::tuple(!log.is_quarantined, rules.terms_rise || std::ranges::all_of(logs, is_superseded),
                      rules.terms_rise ? last.term : Term(), last.index);
  });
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

}  // namespace quorate::group
