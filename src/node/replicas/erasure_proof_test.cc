#include "node/replicas/erasure_proof.h"

#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace quorate::node::erasure_proof_test {
namespace {

using Runs = std::vector<group::Lineage::Run>;

group::Lineage::Run run(std::uint64_t first, std::uint64_t last, std::uint64_t term,
                        std::optional<std::uint32_t> checksum) {
  return {LogIndex(first), LogIndex(last), Term(term), checksum};
}
group::LogHistory history(Runs runs, std::uint64_t committed) { return {{std::move(runs)}, LogIndex(committed)}; }

/// A range's first state, and the entries of two leaders.
const Runs kHeld = {run(1, 1, 1, std::nullopt), run(2, 5, 2, 22), run(6, 9, 3, 33)};

TEST(ErasureProof, TheHeldHistoryMustHaveTheLastCommittedEntry) {
  const struct {
    const char* description;
    Runs own;
    std::uint64_t committed;
    bool is_proven;
    bool is_proven_by_seal;
  } rows[] = {
      {"the same log", kHeld, 9, true, true},
      {"a prefix", {kHeld[0], run(2, 4, 2, 22)}, 4, true, true},
      {"a tail that may be committed, and is replaced", {kHeld[0], run(2, 6, 2, 22)}, 5, false, false},
      {"a tail that the leader has yet to commit", {kHeld[0], kHeld[1], run(6, 11, 3, 33)}, 5, true, true},
      {"a committed entry after the fork", {kHeld[0], run(2, 8, 2, 22)}, 6, false, false},
      {"one entry more", {kHeld[0], kHeld[1], run(6, 10, 3, 33)}, 10, false, true},
      {"a later leader", {kHeld[0], kHeld[1], kHeld[2], run(10, 11, 4, 44)}, 11, false, true},
      {"another leader of the same term", {kHeld[0], kHeld[1], run(6, 9, 3, 34)}, 7, false, false},
      {"that leader has committed nothing", {kHeld[0], kHeld[1], run(6, 9, 3, 34)}, 5, false, false},
      {"the same checksum in another term", {run(6, 9, 4, 33)}, 5, false, false},
      {"the same checksum at another index", {run(7, 9, 3, 33)}, 9, false, false},
      {"an unknown checksum", {run(6, 9, 3, std::nullopt)}, 9, false, false},
      {"only the first state", {kHeld[0]}, 1, false, false},
      {"the first state, and a shared entry after it", {kHeld[0], run(2, 2, 2, 22)}, 1, true, true},
      {"a log that has lost its committed end", {kHeld[0], run(2, 3, 2, 22)}, 5, false, false},
      {"another slot before a shared run", {kHeld[0], run(2, 4, 2, 22), run(5, 5, 1, 11), kHeld[2]}, 9, false, false},
      {"nothing", {}, 0, true, true},
  };
  for (const auto& row : rows) {
    SCOPED_TRACE(row.description);
    EXPECT_EQ(has_all({{kHeld}}, history(row.own, row.committed)), row.is_proven);
    EXPECT_EQ(has_all({{kHeld}, /*is_sealed=*/true}, history(row.own, row.committed)), row.is_proven_by_seal);
  }
}

TEST(ErasureProof, AHistoryThatDoesNotReachBackProvesNothing) {
  EXPECT_FALSE(has_all({{{kHeld[2]}}}, history({kHeld[1]}, 5)));
  EXPECT_FALSE(has_all({{}, /*is_sealed=*/true}, history(kHeld, 9)));
}

TEST(ErasureProof, AFirstStateIsProvenByTheChecksumOfItsSplit) {
  const HeldHistory held{{{run(1, 1, 1, 11), kHeld[1]}}};
  EXPECT_TRUE(has_all(held, history({run(1, 1, 1, 11)}, 1)));
  EXPECT_FALSE(has_all(held, history({run(1, 1, 1, 12)}, 1)));
  EXPECT_FALSE(has_all(held, history({kHeld[0]}, 1)));
}

TEST(ErasureProof, AllHistoriesMustAgree) {
  const std::string same = encode_held_history({{kHeld}});
  const std::string other = encode_held_history({{{run(2, 9, 2, 23)}}, /*is_sealed=*/true});
  const auto judged = [](std::vector<std::string> held) { return judge(held, history(kHeld, 9)); };
  EXPECT_EQ(judged({same, same}), Proof::given);
  EXPECT_EQ(judged({same, other}), Proof::lacking);
  EXPECT_EQ(judged({}), Proof::lacking);
  EXPECT_EQ(judged({same.substr(0, same.size() - 1)}), Proof::lacking);
  EXPECT_EQ(judged({""}), Proof::lacking);
}

TEST(ErasureProof, AHistorySurvivesItsEncoding) {
  for (const bool is_sealed : {false, true}) {
    const HeldHistory held{{kHeld}, is_sealed};
    EXPECT_EQ(decode_held_history(encode_held_history(held)), held);
  }
}

TEST(ErasureProof, ALeaderTestifiesToCommittedEntriesOnceItKnowsThemAll) {
  EXPECT_EQ(committed_part_of(history(kHeld, 4)).runs, (Runs{kHeld[0], run(2, 4, 2, 22)}));
  consensus::CoreStatus status;
  status.term = Term(3);
  EXPECT_FALSE(knows_all_commits(status, history(kHeld, 6)));
  status.role = consensus::Role::leader;
  EXPECT_TRUE(knows_all_commits(status, history(kHeld, 6)));
  EXPECT_FALSE(knows_all_commits(status, history(kHeld, 5)));
}

}  // namespace
}  // namespace quorate::node::erasure_proof_test
