// One node asks another for payloads over a slow link. damage_test.cc has whole clusters.

#include "group/repair/payload_repair.h"

#include <gtest/gtest.h>

#include "group/slow_link_for_test.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

/// The fake log accepts no payload. So the requester asks again as soon as it knows that its request was served.
class PayloadRepairTest : public testing::Test, public FakeHost, public PayloadRepairOwner {
 protected:
  static constexpr NodeId kRequester{1};
  static constexpr NodeId kResponder{2};
  static constexpr std::size_t kPayloadBytes = 1'000'000;

  PayloadRepairTest() {
    node_.mesh = &requests_;
    other_.mesh = &responses_;
    responses_.bytes_per_ms = 100;  // 10 s for the payload
    log_.put(7, 1, std::string(kPayloadBytes, 'x'));
    requester_.lacks(GroupId(1), {{.id = {LogIndex(7), Term(1)}}}, true, {});
  }

  void run(Duration time) {
    for (; time > Duration(); time -= 1ms, loop_.pass(1ms)) {
      for (const Buffer& bytes : requests_.step()) {
        responder_.on_message(kRequester, GroupId(1), decode_payload_repair_message(bytes).value());
      }
      for (const Buffer& bytes : responses_.step()) {
        requester_.on_message(kResponder, GroupId(1), decode_payload_repair_message(bytes).value());
      }
    }
  }
  [[nodiscard]] std::uint64_t payloads_sent() const { return responses_.accepted_bytes / kPayloadBytes; }

  bool can_proceed_without(GroupId, const EntryId&, NodeId) const override { return false; }
  bool must_replace_payload(GroupId, const EntryId&, NodeId) const override { return false; }
  void offer_snapshot(GroupId, LogIndex, NodeId) override {}
  bool receives_snapshot(GroupId) const override { return false; }
  void on_repaired(GroupId, std::span<const wal::LogEntry>,
                   const std::optional<consensus::SnapshotReceived>&) override {}
  void on_not_needed(GroupId) override {}

  SlowLink requests_{events_, loop_, kResponder};
  SlowLink responses_{events_, loop_, kRequester};
  HostContext other_{loop_, loop_, entropy_, traces_, log_, records_, meter_, pacer_, *this};
  PayloadRepair requester_{{100ms, 1s}, node_, *this};
  PayloadRepair responder_{{100ms, 1s}, other_, *this};
};

TEST_F(PayloadRepairTest, AsksAgainOnlyAfterTheLastResponse) {
  requester_.start();
  run(5s);
  requester_.on_peer_up(kResponder);
  run(4s);
  EXPECT_EQ(payloads_sent(), 1U);
  run(3s);
  EXPECT_EQ(payloads_sent(), 2U) << "a hundred probes were waiting behind the first";
}

TEST_F(PayloadRepairTest, WaitsForAPayloadThatIsBeingRead) {
  log_.memory_from = LogIndex(8);
  requester_.start();
  run(1s);
  log_.finish_fetch();
  run(1s);
  EXPECT_EQ(traces_.counts["group.payloads_asked"], 1);
}

TEST_F(PayloadRepairTest, RepeatsALostRequestAndALostResponse) {
  requester_.start();
  requests_.lose_all();
  run(1s);
  EXPECT_EQ(payloads_sent(), 1U);
  responses_.lose_all();
  run(1s);
  EXPECT_EQ(payloads_sent(), 2U);
}

}  // namespace
}  // namespace quorate::group
