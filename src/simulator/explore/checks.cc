#include "simulator/explore/checks.h"

#include <algorithm>

#include "consensus/quorum/quorum.h"
#include "simulator/explore/describe.h"

namespace quorate::explore {

using namespace consensus;  // NOLINT(google-build-using-namespace)

namespace {

/// True if the replica counts toward the quorum that stores the entry `id`. A replica that has lost the entry still
/// counts while it reports the loss, because it then votes for no candidate whose log lacks the entry.
bool counts_for(const Replica& replica, EntryId id) {
  if (replica.durable.has(id)) {
    return true;
  }
  return std::ranges::count(replica.durable.removed, id) > 0 && replica.core->status().loss.kind != Loss::Kind::none;
}

bool is_durable_on_majority(EntryId id, const Membership& membership, Replicas replicas) {
  const auto vote_of = [&](NodeId node) {
    const bool has = node.value() <= replicas.size() && counts_for(*replicas[node.value() - 1], id);
    return has ? quorum::Vote::granted : quorum::Vote::none;
  };
  const quorum::Voters voters{membership.voters, membership.outgoing_voters};
  return quorum::outcome_of(voters, vote_of) == quorum::Outcome::won;
}

class ObservationChecker {
 public:
  ObservationChecker(const Replica& replica, Replicas replicas, bool ids_identify_prefix, History& history)
      : replica_(replica), replicas_(replicas), ids_identify_prefix_(ids_identify_prefix), history_(history) {}

  std::string operator()(const InvariantViolated& broken) const { return broken.text; }

  std::string operator()(const BecameLeader& lead) const {
    auto& leaders = history_.leaders;
    const auto at = std::ranges::lower_bound(leaders, lead.term, {}, &std::pair<Term, NodeId>::first);
    if (at != leaders.end() && at->first == lead.term) {
      return at->second == replica_.id ? ""
                                       : "election safety: " + to_text(at->second) + " and " + to_text(replica_.id) +
                                             " both lead term " + to_text(lead.term.value());
    }
    leaders.insert(at, {lead.term, replica_.id});
    for (const History::Decided& decided : history_.decided) {
      if (decided.term < lead.term && !replica_.written.has(decided.entry.id)) {
        return "leader completeness: " + to_text(replica_.id) + " leads term " + to_text(lead.term.value()) +
               " without " + to_text(decided.entry.id) + ", decided in term " + to_text(decided.term.value());
      }
    }
    return "";
  }

  std::string operator()(const DecidedUpTo& reached) const {
    for (LogIndex at = reached.before.next(); at <= reached.up_to; at = at.next()) {
      const Entry* entry = replica_.written.find(at);
      if (entry == nullptr) {
        return "state-machine safety: " + to_text(replica_.id) + " decides " + to_text(at.value()) +
               ", which is not in its log";
      }
      std::string broken = at.value() <= history_.decided.size() ? compare(*entry, history_.decided[at.value() - 1])
                                                                 : enter(*entry, reached);
      if (!broken.empty()) {
        return broken;
      }
    }
    return "";
  }

  std::string operator()(const DecidedCell& decided) const {
    const auto known = std::ranges::find(history_.cells, decided.cell, &std::pair<std::string, std::string>::first);
    if (known == history_.cells.end()) {
      history_.cells.emplace_back(decided.cell, decided.value);
      return "";
    }
    return known->second == decided.value ? ""
                                          : "one value per cell: " + decided.cell + " was decided as " + known->second +
                                                " and " + to_text(replica_.id) + " has " + decided.value;
  }

  std::string operator()(const ReadServed& served) const {
    const auto at = find(served.request_id);
    if (at == history_.reads.end()) {
      return "reads: " + to_text(replica_.id) + " answers a read that nobody requested";
    }
    if (served.index < at->must_include) {
      return "linearizable reads: " + to_text(replica_.id) + " serves a read at " + to_text(served.index.value()) +
             " that was requested when " + to_text(at->must_include.value()) + " was decided";
    }
    history_.reads.erase(at);
    return "";
  }

  std::string operator()(const ReadDropped& dropped) const {
    if (const auto at = find(dropped.request_id); at != history_.reads.end()) {
      history_.reads.erase(at);
    }
    return "";
  }

 private:
  [[nodiscard]] std::vector<History::OpenRead>::iterator find(RequestId request_id) const {
    return std::ranges::find_if(history_.reads, [&](const History::OpenRead& read) {
      return read.node == replica_.id && read.request_id == request_id;
    });
  }

  [[nodiscard]] std::string compare(const Entry& entry, const History::Decided& known) const {
    if (known.entry == entry) {
      return "";
    }
    return "state-machine safety: index " + to_text(entry.id.index.value()) + " was decided as " +
           to_text({known.entry}) + " and " + to_text(replica_.id) + " decides " + to_text({entry});
  }

  /// Records the first decision at an index, and returns the violation that it causes, if any. If a step decides
  /// several entries, only the last is checked, because deciding it implicitly decides the earlier ones.
  [[nodiscard]] std::string enter(const Entry& entry, const DecidedUpTo& reached) const {
    history_.decided.push_back({.entry = entry, .term = reached.term});
    if (entry.id.index != reached.up_to) {
      return "";
    }
    if (ids_identify_prefix_ && reached.leads && entry.id.term != reached.term) {
      return "own-term commit: " + to_text(replica_.id) + " leads term " + to_text(reached.term.value()) +
             " and decides " + to_text(entry.id) + " by counting";
    }
    if (!is_durable_on_majority(entry.id, replica_.core->status().membership, replicas_)) {
      return "commit durable on a majority: " + to_text(replica_.id) + " decides " + to_text(entry.id) +
             ", but crashes may remove it from a majority";
    }
    return "";
  }

  const Replica& replica_;
  Replicas replicas_;
  bool ids_identify_prefix_;
  History& history_;
};

}  // namespace

std::string check_observation(const Observation& observation, NodeId node, Replicas replicas, bool ids_identify_prefix,
                              History& history) {
  return std::visit(ObservationChecker(*replicas[node.value() - 1], replicas, ids_identify_prefix, history),
                    observation);
}

std::string check_log_matching(NodeId node, Replicas replicas) {
  const Replica& replica = *replicas[node.value() - 1];
  for (const Replica* other : replicas) {
    bool is_shared = false;
    for (std::size_t at = std::min(other->written.log.size(), replica.written.log.size()); at > 0; --at) {
      const Entry& theirs = other->written.log[at - 1];
      const Entry& own = replica.written.log[at - 1];
      is_shared |= theirs.id == own.id;
      if (is_shared && !(theirs == own)) {
        return "log matching: " + to_text(replica.id) + " and " + to_text(other->id) +
               " share a later entry and differ at " + to_text(std::uint64_t{at});
      }
    }
  }
  return "";
}

}  // namespace quorate::explore
