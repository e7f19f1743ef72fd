#include "node/health/cluster_summary.h"

#include <gtest/gtest.h>

namespace quorate::health {
namespace {

/// Member 1 has applied more than member 2.
std::uint64_t newest_survivor(EntryId last_of_1, EntryId last_of_2) {
  const auto survivor = [](std::uint64_t id, std::uint64_t revision, EntryId last) {
    ServiceReport service{.name = "store", .revision = revision, .last_entry = last};
    service.membership.voters = {NodeId(1), NodeId(2), NodeId(3), NodeId(4)};
    return NodeReport{.self = NodeId(id), .services = {service}, .endpoint = "host:1"};
  };
  const ClusterSummary summary({survivor(1, 9, last_of_1), survivor(2, 5, last_of_2)});
  return summary.survivors_of(summary.services().front()).at(0)->self.value();
}

TEST(Survivors, AreComparedByTermThenIndexThenRevision) {
  const EntryId last{LogIndex(20), Term(2)};
  EXPECT_EQ(newest_survivor(last, {LogIndex(21), Term(2)}), 2U);
  EXPECT_EQ(newest_survivor(last, {LogIndex(19), Term(3)}), 2U);
  EXPECT_EQ(newest_survivor(last, {LogIndex(30), Term(1)}), 1U);
  EXPECT_EQ(newest_survivor(last, last), 1U);
  EXPECT_EQ(newest_survivor({}, last), 1U) << "a member that knows a leader does not report its log";
}

}  // namespace
}  // namespace quorate::health
