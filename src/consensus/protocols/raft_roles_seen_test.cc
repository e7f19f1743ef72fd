// Compares the role changes in simulator runs with raft's table.

#include <algorithm>
#include <set>

#include <gtest/gtest.h>

#include "consensus/raft/raft.h"
#include "consensus/replicated_log/role_transitions.h"
#include "etcd/sim/workload.h"
#include "simulator/scenarios/node_event.h"

namespace quorate::raft {
namespace {

using namespace consensus;  // NOLINT(google-build-using-namespace)

constexpr std::uint64_t kRuns = 60;

std::string words(const sim::RoleChange& change) {
  return std::string(name_of(change.from)) + " -> " + std::string(name_of(change.to)) + ": " +
         std::string(change.reason);
}

TEST(RolesSeenTest, EqualTheTable) {
  std::set<sim::RoleChange> table;
  for (const RoleTransition& one : kRoleTransitions) {
    table.insert({one.from, one.to, describe(one.cause)});
  }
  std::set<sim::RoleChange> seen;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    const sim::RunResult result = sim::run(sim::etcd_settings(seed, protocol().cores));
    seen.insert(result.role_changes.begin(), result.role_changes.end());
  }
  for (const sim::RoleChange& change : seen) {
    EXPECT_TRUE(table.contains(change)) << words(change);
  }
  // These runs show every change except the rare ones. The rare ones involve a membership change, a snapshot with a
  // higher term or other members, or a leader of a higher term whose campaign this candidate did not see.
  using enum consensus::Role;
  for (const sim::RoleChange& change : table) {
    const bool is_rare = change.from == learner || change.to == learner ||
                         change.reason.find("snapshot") != std::string::npos ||
                         (change.from == candidate && change.reason == describe(RoleCause::higher_message));
    const bool needs_no_pre_vote = change.from == follower && change.to == candidate &&
                                   change.reason != describe(RoleCause::transferred_leadership);
    const bool needs_extras = change.reason == describe(RoleCause::suspicion);
    EXPECT_TRUE(is_rare || needs_no_pre_vote || needs_extras || seen.contains(change)) << "not seen: " << words(change);
  }
}

}  // namespace
}  // namespace quorate::raft
