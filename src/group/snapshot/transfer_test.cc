// A sender and a receiver with the default limits, on links that are slow, far, interrupted or lossy. Time is virtual.

#include <gtest/gtest.h>

#include "base/match.h"
#include "group/range_groups.h"
#include "group/slow_link_for_test.h"
#include "group/snapshot/receiver.h"
#include "group/snapshot/sender.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;

/// Returns records of 4 KB, one page in each call of finish_read().
class GeneratedSnapshot final : public SnapshotFile {
 public:
  explicit GeneratedSnapshot(std::size_t bytes) : left_(bytes / kRecordBytes) {}
  [[nodiscard]] LogIndex index() const override { return LogIndex(5); }
  void read_page(std::size_t max_bytes, Callback<Result<env::RecordPage>> done) override { read_ = {max_bytes, done}; }
  void finish_read() {
    if (const auto read = std::exchange(read_, std::nullopt)) {
      const std::size_t records = std::min(left_, read->first / kRecordBytes + 1);
      left_ -= records;
      read->second(env::RecordPage{.bytes = std::string(records * kRecordBytes, 'x'),
                                   .sizes = {records, {1, kRecordBytes - 1}},
                                   .is_last = left_ == 0});
    }
  }

 private:
  static constexpr std::uint32_t kRecordBytes = 4000;
  std::size_t left_;
  std::optional<std::pair<std::size_t, Callback<Result<env::RecordPage>>>> read_;
};

class SnapshotTransferTest : public testing::Test, public FakeHost, public TransferOwner, public SnapshotReceiverOwner {
 protected:
  static constexpr NodeId kSender{1};
  static constexpr NodeId kReceiver{2};

  SnapshotTransferTest() {
    node_.mesh = &forward_;
    node_.sending_slots = &sending_slots_;
    other_.mesh = &back_;
    other_.receiving_slots = &receiving_slots_;
  }

  void begin(std::size_t bytes, GroupId group = GroupId(1)) {
    bytes_ = bytes;
    file_ = std::make_shared<GeneratedSnapshot>(bytes);
    machine_.restored = file_->index();
    sender_.emplace(group, Incarnation(1), node_, limits_, *this,
                    Callback<const consensus::SnapshotSent&>::to<&SnapshotTransferTest::on_ended>(this), ignore());
    receiver_.emplace(group, kFirstGeneration, kFirstGeneration, other_, limits_, machine_, *this, ignore());
    ASSERT_TRUE(!is_range(group) || sender_->claim_slot(kReceiver, {}));
    sender_->begin(kReceiver, {.id = {file_->index(), Term(1)}, .membership = {.voters = {kSender}}}, file_);
  }
  /// Runs for `time`, or until the sender has ended the session.
  void run(Duration time) {
    for (const Instant end = loop_.now() + time; loop_.now() < end && !delivered_; loop_.pass(1ms)) {
      file_->finish_read();
      for (SlowLink* link : {&forward_, &back_}) {
        std::ranges::for_each(link->step(), [&](const Buffer& bytes) { deliver(bytes, link == &forward_); });
      }
      if (!records_.flushes.empty()) {
        records_.finish_flush();
        receiver_->on_adopted_durable();
      }
      max_queued_bytes_ = std::max(max_queued_bytes_, forward_.queued_bytes());
      events_.clear();
    }
  }
  void deliver(const Buffer& bytes, bool is_for_receiver) {
    std::visit(Match{[&](const SnapshotOffer& one) { receiver_->on_offer(kSender, one); },
                     [&](const SnapshotProbe& one) { receiver_->on_probe(kSender, one); },
                     [&](const SnapshotChunkRequest& one) { sender_->on_chunk_request(kReceiver, one); },
                     [&](const SnapshotEnd& one) {
                       is_for_receiver ? receiver_->on_end(kSender, one) : sender_->on_end(kReceiver, one);
                     },
                     [&](const auto& chunk) { receiver_->on_chunk(kSender, chunk.session, chunk); }},
               decode_snapshot_message(bytes).value());
  }
  void interrupt(Duration time, bool loses_queues) {
    forward_.up = back_.up = false;
    sender_->cancel_claim(kReceiver);
    receiver_->on_peer_down(kSender);
    run(time);
    if (loses_queues) {
      forward_.lose_all();
      back_.lose_all();
    }
    forward_.up = back_.up = true;
    sender_->on_peer_up(kReceiver);
    receiver_->on_peer_up(kSender);
  }
  void drop_chunk(std::uint64_t number, int times) {
    forward_.drops = [number, times](const Buffer& bytes) mutable {
      const SnapshotMessage message = decode_snapshot_message(bytes).value();
      const auto* const chunk = std::get_if<SnapshotChunk>(&message);
      return chunk != nullptr && chunk->number == number && times-- > 0;
    };
  }
  void expect_one_transfer(int repeats) {
    EXPECT_EQ(delivered_, true);
    EXPECT_EQ(traces_.counts["group.snapshot_begun"], 1);
    EXPECT_EQ(traces_.counts["group.snapshot_chunks_repeated"], repeats);
    EXPECT_TRUE(repeats > 0 || forward_.accepted_bytes < bytes_ + bytes_ / 50) << forward_.accepted_bytes;
  }

  bool is_catch_up(LogIndex) const override { return false; }
  bool is_urgent(NodeId, LogIndex) const override { return false; }
  bool wants(NodeId, const SnapshotOffer&) override { return !is_adopted_; }
  bool adopts(const consensus::SnapshotReceived&) override { return is_adopted_ = true; }
  bool awaits_persisted_commit() const override { return false; }
  void on_ended(std::uint64_t, const consensus::SnapshotSent& sent) { delivered_ = sent.delivered; }
  void on_slot(std::uint64_t) {}
  Callback<> ignore_slot() { return Callback<>::to<&SnapshotTransferTest::on_slot>(this); }
  void on_event(std::uint64_t, const SnapshotEvent&) {}
  Callback<const SnapshotEvent&> ignore() {
    return Callback<const SnapshotEvent&>::to<&SnapshotTransferTest::on_event>(this);
  }

  SnapshotLimits limits_;
  SlowLink forward_{events_, loop_, kReceiver};  ///< 20 Mbit/s, and a round trip of 30 ms
  SlowLink back_{events_, loop_, kSender};
  HostContext other_{loop_, loop_, entropy_, traces_, log_, records_, meter_, pacer_, *this};
  SnapshotSlots sending_slots_{1, loop_, loop_};
  SnapshotSlots receiving_slots_{1, loop_, loop_};
  FakeStateMachine machine_{events_};
  std::shared_ptr<GeneratedSnapshot> file_;
  std::optional<SnapshotSender> sender_;
  std::optional<SnapshotReceiver> receiver_;
  std::size_t bytes_ = 0;
  std::size_t max_queued_bytes_ = 0;
  bool is_adopted_ = false;
  std::optional<bool> delivered_;
};

TEST_F(SnapshotTransferTest, KeepsASlowLinkBusyThroughDropoutsAndRepeatsNothing) {
  begin(40'000'000);  // 16 s of the link's time
  run(5s);
  interrupt(1500ms, /*loses_queues=*/false);
  run(5s);
  interrupt(700ms, /*loses_queues=*/false);
  run(6300ms);
  expect_one_transfer(0);
}

TEST_F(SnapshotTransferTest, AChunkMayTakeLongerThanEveryTimeout) {
  forward_.bytes_per_ms = 3;  // 88 s for a chunk
  begin(600'000);
  run(210s);
  expect_one_transfer(0);
}

TEST_F(SnapshotTransferTest, LeavesRoomInTheQueueOfASlowLink) {
  forward_.bytes_per_ms = 250;
  begin(6'000'000);
  run(30s);
  expect_one_transfer(0);
  EXPECT_LT(max_queued_bytes_, 6 * limits_.chunk_bytes);
}

TEST_F(SnapshotTransferTest, HasALargerWindowOnAFastLinkWithALongRoundTrip) {
  forward_.bytes_per_ms = 125'000;
  forward_.delay = back_.delay = 70ms;
  begin(100'000'000);  // 24 windows of the usual size, which take 3.4 s
  run(2200ms);
  expect_one_transfer(0);
}

TEST_F(SnapshotTransferTest, ManyProbesBehindALostChunkCauseOneRepeat) {
  forward_.bytes_per_ms = 100;
  drop_chunk(1, 1);
  begin(2'000'000);
  run(60s);
  expect_one_transfer(1);
}

TEST_F(SnapshotTransferTest, RepeatsALostLastChunk) {
  drop_chunk(1, 2);
  begin(400'000);
  run(5s);
  expect_one_transfer(2);
}

TEST_F(SnapshotTransferTest, EndsIfAChunkIsAlwaysLost) {
  drop_chunk(1, 1000);
  begin(400'000);
  run(30s);
  EXPECT_EQ(delivered_, false);
}

TEST_F(SnapshotTransferTest, ResumesAfterAnOutageThatLostTheQueue) {
  begin(10'000'000);
  run(3s);
  interrupt(50s, /*loses_queues=*/true);
  run(3s);
  expect_one_transfer(1);
}

TEST_F(SnapshotTransferTest, BothSidesGiveUpAfterTheLongestOutage) {
  begin(10'000'000);
  run(1s);
  interrupt(limits_.max_pause() + 1s, /*loses_queues=*/true);
  loop_.pass(1s);
  EXPECT_EQ(delivered_, false);
  EXPECT_FALSE(receiver_->receives_since());
}

TEST_F(SnapshotTransferTest, ARangeSurvivesAnOutageUnlessOthersWaitForItsSlots) {
  begin(40'000'000, kFirstRangeGroup);
  run(1s);
  interrupt(30s, /*loses_queues=*/true);
  run(2s);
  const auto other_sender = sending_slots_.claim(ignore_slot());
  const auto other_receiver = receiving_slots_.claim(ignore_slot());
  interrupt(8s, /*loses_queues=*/false);
  run(2s);
  EXPECT_EQ(traces_.counts["group.snapshot_begun"], 1);
  EXPECT_FALSE(other_sender->is_held() || other_receiver->is_held());
  interrupt(limits_.stall_timeout + 1s, /*loses_queues=*/true);
  loop_.pass(1s);
  EXPECT_TRUE(other_sender->is_held() && other_receiver->is_held());
}

TEST_F(SnapshotTransferTest, TheReceiverDropsASnapshotThatEntriesHaveOvertaken) {
  begin(10'000'000);
  run(1s);
  machine_.done = file_->index();
  interrupt(1s, /*loses_queues=*/false);
  EXPECT_FALSE(receiver_->receives_since());
}

}  // namespace
}  // namespace quorate::group
