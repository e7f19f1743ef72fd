#include "group/snapshot/sender.h"

#include <gtest/gtest.h>

#include "group/fakes_for_test.h"
#include "group/range_groups.h"

namespace quorate::group {
namespace {

class SnapshotSenderTest : public testing::Test, public FakeHost, public TransferOwner {
 protected:
  static constexpr NodeId kFollower{2};

  SnapshotSenderTest() { node_.sending_slots = &slots_; }

  void begin(bool replaces_payloads) {
    sender_.begin(kFollower, {.id = {LogIndex(5), Term(1)}, .replaces_payloads = replaces_payloads},
                  std::shared_ptr<env::RecordCursor>());
  }
  bool is_catch_up(LogIndex) const override { return false; }
  bool is_urgent(NodeId, LogIndex) const override { return false; }
  void on_ended(std::uint64_t, const consensus::SnapshotSent& sent) { delivered_.push_back(sent.delivered); }
  void on_event(std::uint64_t, const SnapshotEvent&) {}

  SnapshotLimits limits_;
  SnapshotSlots slots_{1, loop_, loop_};
  std::vector<bool> delivered_;  ///< the reports to the core
  SnapshotSender sender_{kFirstRangeGroup,
                         Incarnation(1),
                         node_,
                         limits_,
                         *this,
                         Callback<const consensus::SnapshotSent&>::to<&SnapshotSenderTest::on_ended>(this),
                         Callback<const SnapshotEvent&>::to<&SnapshotSenderTest::on_event>(this)};
};

TEST_F(SnapshotSenderTest, AReadErrorOfTheEngineStopsTheNode) {
  begin(/*replaces_payloads=*/false);
  records_.page_reads.at(0)(fail(ErrorCode::corrupt, "damaged"));
  EXPECT_EQ(fatal_, "damaged");
}

TEST_F(SnapshotSenderTest, ASnapshotForLogRepairDoesNotHideTheCoresWaitForASlot) {
  const auto other_range = slots_.claim({});
  ASSERT_FALSE(sender_.claim_slot(kFollower, {}));
  begin(/*replaces_payloads=*/true);
  sender_.cancel_claim(kFollower);
  EXPECT_EQ(delivered_, std::vector{false}) << "the core learns that its own snapshot was not sent";
}

}  // namespace
}  // namespace quorate::group
