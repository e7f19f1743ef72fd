#pragma once
// The one decision on how a member starts. The server, the library and the simulator all run this loop:
//
//   gather the settings and the disk's facts
//   repeat: plan = decide_start(facts); carry out its step, and update the facts
//   until the step is final, or the start is refused
//
// Invariants:
//   1. A cluster is founded only by a member that has no data, has never joined one, and has found no data elsewhere.
//   2. A member leaves its cluster, or changes the members' addresses, only if an operator forces that.
//   3. The members in the log decide. The first members can only excuse settings that have not changed since.
// docs/reference/start.md has the table of outcomes. A pure function.

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/start/start_facts.h"
#include "node/context/node_context.h"

namespace quorate::cluster {

enum class StartStep : std::uint8_t {
  // These gather a fact.
  ask_peers,     ///< send `question` to `addresses` once: StartFacts::peers
  search_peers,  ///< run a Bootstrap. `peers` has its one report, or none. It may change the settings' list
  ask_to_join,   ///< have the cluster of --join add this member. `peers` has one report, with the identity
  check_order,   ///< StartFacts::is_order_valid
  read_log,      ///< open the node as `opening` says: StartFacts::log
  wait,          ///< pause, and forget `peers`

  // These change the disk, so the node must be closed, and the facts gathered again.
  take_over,     ///< import the original's data, or carry out its reset
  migrate,       ///< convert the directory to this release's format
  repair,        ///< set the damaged record store aside; a peer will send a snapshot
  skip_entries,  ///< see --skip-entry

  // These are final: start the node that is open.
  bootstrap,  ///< as a founder of a new cluster
  join,       ///< as a new member of an existing cluster
  resume,
  move,     ///< resume, and give the members the addresses of the settings
  recover,  ///< as the only member of a new cluster with this data
};

[[nodiscard]] inline bool is_final(StartStep step) { return step >= StartStep::bootstrap; }

/// How the node is opened.
struct Opening {
  ClusterIdentity identity{};
  bool forces_new_cluster = false;
  ServerList new_addresses{};  ///< not empty: the members have moved there
};

struct StartPlan {
  StartStep step = StartStep::resume;
  Opening opening{};  ///< for `read_log`, and for the final steps
  std::string question{};
  std::vector<std::string> addresses{};
  std::vector<node::Notice> notices{};  ///< for the log, with `wait` and the final steps
};

/// An error refuses the start. It gives the reason, and what to do next.
[[nodiscard]] Result<StartPlan> decide_start(const StartFacts& facts);

/// Succeeds if the damaged record store of `log` is to be set aside, for another member to replace it with a snapshot.
/// Otherwise the error has the damage, and what to do.
[[nodiscard]] Status check_repair(NodeId self, const LogFacts& log);

/// True if a member without data finds its cluster with a Bootstrap.
[[nodiscard]] bool searches_peers(const StartSettings& settings);

}  // namespace quorate::cluster
