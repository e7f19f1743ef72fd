#include "node/health/cluster_summary.h"

#include <gtest/gtest.h>

namespace quorate::health {
namespace {

/// Member 1 has applied more than member 2.
std::uint64_t newest_survivor(const cluster::LogCopy& log_of_1, const cluster::LogCopy& log_of_2) {
  const auto survivor = [](std::uint64_t id, std::uint64_t revision, const cluster::LogCopy& log) {
    ServiceReport service{.name = "store", .revision = revision, .log = log};
    service.membership.voters = {NodeId(1), NodeId(2), NodeId(3), NodeId(4)};
    NodeReport received = decode_report(encode_report({.self = NodeId(id), .services = {service}})).value();
    received.endpoint = "host:1";
    return received;
  };
  const ClusterSummary summary({survivor(1, 9, log_of_1), survivor(2, 5, log_of_2)});
  return summary.survivors_of(summary.services().front()).at(0)->self.value();
}

TEST(Survivors, AreComparedByTermThenIndexThenRevision) {
  const cluster::LogCopy log{.last = {LogIndex(20), Term(2)}};
  EXPECT_EQ(newest_survivor(log, {.last = {LogIndex(21), Term(2)}}), 2U);
  EXPECT_EQ(newest_survivor(log, {.last = {LogIndex(19), Term(3)}}), 2U);
  EXPECT_EQ(newest_survivor(log, {.last = {LogIndex(30), Term(1)}}), 1U);
  EXPECT_EQ(newest_survivor(log, log), 1U);
  EXPECT_EQ(newest_survivor({}, log), 1U) << "a member that knows a leader does not report its log";
}

/// A log whose entry 10 has the term 1, and whose last entry, 11, has `term`.
cluster::LogCopy log_ending_in(Term term) {
  return {.last = {LogIndex(11), term},
          .committed = LogIndex(10),
          .lineage = {{{LogIndex(1), LogIndex(10), Term(1)}, {LogIndex(11), LogIndex(11), term}}}};
}

TEST(Survivors, ACommittedEntryBeatsAStaleOneOfAHigherTerm) {
  cluster::LogCopy log = log_ending_in(Term(2));
  EXPECT_EQ(newest_survivor(log_ending_in(Term(3)), log), 1U);
  log.committed = LogIndex(11);
  EXPECT_EQ(newest_survivor(log_ending_in(Term(3)), log), 2U);
}

TEST(Survivors, WithIndependentSlotsTheLastAcceptanceDecides) {
  const auto accepted_in = [](Term proposed, Term accepted) {
    cluster::LogCopy log = log_ending_in(proposed);
    log.has_independent_slots = true;
    log.uncommitted = {{LogIndex(11), LogIndex(11), proposed, accepted}};
    return log;
  };
  EXPECT_EQ(newest_survivor(accepted_in(Term(3), Term(3)), accepted_in(Term(2), Term(2))), 1U);
  EXPECT_EQ(newest_survivor(accepted_in(Term(3), Term(3)), accepted_in(Term(2), Term(4))), 2U);
}

}  // namespace
}  // namespace quorate::health
