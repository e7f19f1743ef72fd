#include "consensus/multipaxos/slot_log.h"

#include <map>

#include <gtest/gtest.h>

namespace quorate::multipaxos {
namespace {

LogIndex slot_at(std::uint64_t index) { return LogIndex(index); }

TEST(multipaxos_term_runs, are_merged_cut_and_found) {
  TermRuns runs;
  runs.set(slot_at(3), slot_at(5), Term(1));
  runs.set(slot_at(6), slot_at(8), Term(1));
  EXPECT_EQ(runs.runs().size(), 1U) << "slots of one leader are one run";
  runs.set(slot_at(5), slot_at(6), Term(2));
  ASSERT_EQ(runs.runs().size(), 3U);
  EXPECT_EQ(runs.at(slot_at(4)), Term(1));
  EXPECT_EQ(runs.at(slot_at(5)), Term(2));
  EXPECT_EQ(runs.at(slot_at(8)), Term(1));
  EXPECT_FALSE(runs.at(slot_at(9)).has_value());
  runs.set(slot_at(11), slot_at(12), Term(2));
  EXPECT_EQ(runs.end_from(slot_at(3)), slot_at(8));
  EXPECT_EQ(runs.end_from(slot_at(9)), slot_at(8));
  EXPECT_EQ(runs.end_from(slot_at(11)), slot_at(12));
  EXPECT_EQ(runs.run_from(slot_at(9))->first, slot_at(11));
  EXPECT_EQ(runs.run_from(slot_at(13)), nullptr);
  runs.set(slot_at(9), slot_at(10), Term(2));
  EXPECT_EQ(runs.end_from(slot_at(3)), slot_at(12));
  runs.erase_up_to(slot_at(5));
  EXPECT_EQ(runs.runs().front(), (TermRuns::Run{slot_at(6), slot_at(6), Term(2)}));
}

/// Compares with a map of single slots, for random ranges in random order.
TEST(multipaxos_term_runs, are_what_was_set_last) {
  TermRuns runs;
  std::map<std::uint64_t, std::uint64_t> model;
  std::uint64_t random = 1;
  const auto roll = [&random](std::uint64_t sides) {
    random = random * 6364136223846793005ULL + 1442695040888963407ULL;
    return (random >> 33) % sides;
  };
  for (int i = 0; i < 3000; ++i) {
    const std::uint64_t first = 1 + roll(40);
    const std::uint64_t last = first + roll(6);
    const std::uint64_t term = 1 + roll(3);
    if (roll(50) == 0) {
      runs.erase_up_to(slot_at(first));
      model.erase(model.begin(), model.upper_bound(first));
    } else {
      runs.set(slot_at(first), slot_at(last), Term(term));
      for (std::uint64_t slot = first; slot <= last; ++slot) {
        model[slot] = term;
      }
    }
    for (std::uint64_t slot = 1; slot < 50; ++slot) {
      const auto known = model.find(slot);
      ASSERT_EQ(runs.at(slot_at(slot)), known == model.end() ? std::nullopt : std::optional(Term(known->second)))
          << slot;
    }
    for (std::size_t j = 1; j < runs.runs().size(); ++j) {
      const TermRuns::Run& left = runs.runs()[j - 1];
      const TermRuns::Run& right = runs.runs()[j];
      ASSERT_TRUE(left.last < right.first && (left.term != right.term || left.last.next() != right.first));
    }
  }
}

TEST(multipaxos_slot_log, keeps_values_and_votes_apart) {
  SlotLog log(EntryId{slot_at(2), Term(1)});
  EXPECT_EQ(log.last(), slot_at(2));
  EXPECT_TRUE(log.has({slot_at(2), Term(1)}));
  log.put(slot_at(3), slot_at(6), Term(1));
  log.put(slot_at(8), slot_at(8), Term(2));
  EXPECT_EQ(log.last(), slot_at(8));
  EXPECT_EQ(log.end_from(slot_at(3)), slot_at(6));
  log.vote(slot_at(5), slot_at(8), Term(3));
  EXPECT_EQ(log.term_at(slot_at(5)), Term(1));
  EXPECT_EQ(log.accepted_at(slot_at(5)), Term(3));
  EXPECT_EQ(log.accepted_at(slot_at(4)), Term(1));
  EXPECT_TRUE(log.accepted_at(slot_at(7)).is_none()) << "a vote without a value is none";
  EXPECT_EQ(log.accepted_until(slot_at(3), Term(1)), slot_at(4));
  EXPECT_EQ(log.accepted_until(slot_at(5), Term(3)), slot_at(6));
  EXPECT_EQ(log.accepted_until(slot_at(3), Term(3)), slot_at(2));
  const auto segment = log.segment_from(slot_at(4));
  ASSERT_TRUE(segment.has_value());
  EXPECT_EQ(segment->first, slot_at(4));
  EXPECT_EQ(segment->last, slot_at(4));
  EXPECT_EQ(log.segment_from(slot_at(7))->first, slot_at(8));
  log.put(slot_at(5), slot_at(5), Term(4));
  EXPECT_EQ(log.accepted_at(slot_at(5)), Term(4)) << "a later value than the vote";
  log.discard_below({slot_at(6), Term(1)});
  EXPECT_EQ(log.last(), slot_at(8));
  EXPECT_EQ(log.accepted_at(slot_at(8)), Term(3)) << "slots after a snapshot stay (P-10)";
  EXPECT_FALSE(log.term_at(slot_at(5)).has_value());
}

}  // namespace
}  // namespace quorate::multipaxos
