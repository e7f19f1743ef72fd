// The pacing of transfers, on three complete hosts in virtual time.

#include "group/transfer_pacer.h"

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

class PacedTransferTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  static constexpr std::size_t kEntries = 2048;
  static constexpr std::size_t kEntryBytes = 4096;
  static constexpr Duration kPacedTime = 250ms;  ///< of these entries, at the floor of a repair

  /// Disconnects a follower while the entries are written.
  void leave_one_behind() {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      ASSERT_TRUE(cluster_.start(node).has_value());
    }
    ASSERT_TRUE(cluster_.run_until([this] { return cluster_.all_led(); }));
    leader_ = cluster_.leader_of(1);
    behind_ = leader_ % 3 + 1;
    cluster_.network.cut.insert(behind_);
    run(2s);
    for (std::size_t i = 0; i < kEntries; ++i) {
      ASSERT_TRUE(cluster_.propose(1, std::string(kEntryBytes, 'x')));
    }
    run(2s);
  }
  /// Reconnects the follower. Returns the time from its first bytes until it has the entries.
  Duration catch_up(bool other_follower_fails = false) {
    const LogIndex target = cluster_.state_machine(leader_, 1).applied();
    cluster_.network.cut.clear();
    for (int i = 0; i < 10'000 && sent_bytes() < PacingLimits().slice_bytes; ++i) {
      run(1ms);
    }
    if (other_follower_fails) {
      cluster_.kill(behind_ % 3 + 1);
    }
    Duration took{};
    for (; took < 10s && cluster_.state_machine(behind_, 1).applied() < target; took += 1ms) {
      run(1ms);
    }
    return took;
  }
  void run(Duration time) {
    for (; time > 0ms; time -= 1ms) {
      if (has_clients_) {
        cluster_.process(leader_).host->replica(GroupId(1)).note_local_read();
      }
      // The leader runs only in the last millisecond of each of its loop iterations.
      passed_ += 1ms;
      if (passed_ % iteration_time_ == 1ms) {
        cluster_.stand_still(leader_);
      } else if (passed_ % iteration_time_ == 0ms) {
        cluster_.go_on(leader_);
      }
      cluster_.run(1ms);
    }
  }
  [[nodiscard]] std::uint64_t sent_bytes() {
    const std::vector<peer::LinkStatus> links = cluster_.process(leader_).host->links();
    return std::ranges::find(links, NodeId(behind_), &peer::LinkStatus::node)->sent_bytes;
  }
  void expect_paced_catch_up() {
    const Duration took = catch_up();
    EXPECT_GT(took, kPacedTime / 2);
    EXPECT_LT(took, kPacedTime * 2);
    EXPECT_LT(sent_bytes(), 2 * kEntries * kEntryBytes);
  }

  Cluster cluster_{{.groups = 1,
                    .factory = GetParam()->cores,
                    .core = {.max_entries_per_message = 512},
                    .log = {.segment_bytes = 8U << 20, .cache_bytes = 4U << 20},
                    .snapshots = {.pacing = {.min_bytes_per_second = 8U << 20}}}};
  Duration iteration_time_ = 1ms;
  Duration passed_{};
  bool has_clients_ = true;
  std::uint64_t leader_ = 0;
  std::uint64_t behind_ = 0;
};
INSTANTIATE_TEST_SUITE_P(All, PacedTransferTest, protocols::each_ordered(), protocols::name_of_case);

TEST_P(PacedTransferTest, ASnapshotKeepsItsRateIfLoopIterationsAreLong) {
  cluster_.options.tail_entries = 10;
  leave_one_behind();
  iteration_time_ = 10ms;
  EXPECT_LT(catch_up(), kPacedTime * 5 / 4);
  EXPECT_EQ(cluster_.traces.counts["group.snapshot_adopted"], 1);
}

TEST_P(PacedTransferTest, EntriesKeepMostOfTheirRateIfLoopIterationsAreLong) {
  leave_one_behind();
  iteration_time_ = 80ms;  // one message per iteration would be 12.5 MiB/s
  EXPECT_LT(catch_up(), kPacedTime * 7 / 4);
  EXPECT_LT(sent_bytes(), kEntries * kEntryBytes * 5 / 4);
}

TEST_P(PacedTransferTest, EntriesArePacedUnderLoad) {
  leave_one_behind();
  expect_paced_catch_up();
  EXPECT_EQ(cluster_.traces.counts["group.snapshot_offered"], 0);
}

TEST_P(PacedTransferTest, ASnapshotIsPacedUnderLoad) {
  cluster_.options.tail_entries = 10;
  cluster_.options.has_compressor = false;  // the time counts from the first slice of sent bytes
  leave_one_behind();
  expect_paced_catch_up();
  EXPECT_EQ(cluster_.traces.counts["group.snapshot_offered"], 1);
}

TEST_P(PacedTransferTest, AnIdleNodeSendsAtFullSpeedAndNotAfterAGap) {
  has_clients_ = false;
  leave_one_behind();
  EXPECT_LT(catch_up(), kPacedTime / 2);
  EXPECT_LT(sent_bytes(), 2 * kEntries * kEntryBytes);
}

TEST_P(PacedTransferTest, AFollowerThatCommitsNeedIsNotPaced) {
  leave_one_behind();
  EXPECT_LT(catch_up(/*other_follower_fails=*/true), kPacedTime / 2);
}

TEST_P(PacedTransferTest, ALargeBacklogIsNotPaced) {
  cluster_.options.catch_up_entries = kEntries;
  leave_one_behind();
  EXPECT_LT(catch_up(), kPacedTime / 2);
}

}  // namespace
}  // namespace quorate::group
