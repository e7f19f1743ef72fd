#include "group/replica/proposal_queue.h"

#include <gtest/gtest.h>

namespace quorate::group {
namespace {

using Outcome = consensus::Dropped::Outcome;

class ProposalsTest : public ::testing::Test {
 protected:
  /// Proposed in term 2, and appended at `first` and after it.
  void append(std::uint64_t first, std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) {
      proposals_.add(RequestId(first + i), Buffer::copy_of("command"), NodeId());
    }
    consensus::Input taken;
    proposals_.take_batch(1000, taken);
    for (std::uint64_t i = 0; i < count; ++i) {
      proposals_.on_appended(RequestId(first + i), {LogIndex(first + i), Term(2)});
    }
  }
  /// The dropped proposals that applying the entry reports.
  std::vector<std::pair<std::uint64_t, Outcome>> apply(std::uint64_t index, std::uint64_t term) {
    std::vector<consensus::Dropped> dropped;
    proposals_.on_applied({LogIndex(index), Term(term)}, dropped);
    std::vector<std::pair<std::uint64_t, Outcome>> found;
    for (const consensus::Dropped& one : dropped) {
      found.emplace_back(one.request_id.value(), one.outcome);
    }
    return found;
  }

  using Ends = std::vector<std::pair<std::uint64_t, Outcome>>;
  std::size_t node_bytes_ = 0;
  ProposalQueue proposals_{true, node_bytes_};
};

TEST_F(ProposalsTest, AnAppliedProposalIsNotReported) {
  append(11, 2);
  EXPECT_EQ(apply(11, 2), Ends());
  EXPECT_EQ(proposals_.outstanding(), 1U);
}

TEST_F(ProposalsTest, AReplacedProposalNeverHappens) {
  append(11, 3);
  EXPECT_EQ(apply(11, 3), (Ends{{11, Outcome::never}, {12, Outcome::never}, {13, Outcome::never}}));
  EXPECT_EQ(node_bytes_, 0U);
}

TEST_F(ProposalsTest, ASnapshotMayContainWhatItSkipped) {
  append(11, 3);
  EXPECT_EQ(apply(13, 3), (Ends{{11, Outcome::unknown}, {12, Outcome::unknown}, {13, Outcome::never}}));
}

}  // namespace
}  // namespace quorate::group
