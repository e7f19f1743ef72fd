#include "testing/sim/invariants/all.h"

#include <algorithm>
#include <utility>

#include "testing/sim/invariants/check_quorum.h"
#include "testing/sim/invariants/no_impostor_accepted.h"
#include "testing/world/invariants/core_invariants.h"

namespace quorate::sim {

std::vector<std::unique_ptr<Invariant>> invariants_of(const consensus::CoreFactory& protocol,
                                                      const consensus::CoreConfig& config,
                                                      const InvariantContext& run) {
  std::vector<std::unique_ptr<Invariant>> all = core_invariants(protocol, config, run.logs, run.memberships);
  all.insert(all.begin(), std::make_unique<NoImpostorAccepted>(run.cluster));
  if (protocol.keeps_log() && protocol.commits_by_quorum && config.check_quorum) {
    all.push_back(std::make_unique<CheckQuorum>(run.cluster, config));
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
      {"I-24", "nobody accepts a node that lost its data directory or runs an old copy of it"},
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
