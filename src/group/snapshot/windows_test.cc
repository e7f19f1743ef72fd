// The windows of sender and receiver, connected to each other.

#include <string>

#include <gtest/gtest.h>

#include "env/memory/run_length_compressor.h"
#include "group/snapshot/receive_window.h"
#include "group/snapshot/send_window.h"
#include "simulator/fakes/loop.h"

namespace quorate::group {
namespace {

class SnapshotWindowsTest : public testing::Test {
 protected:
  static constexpr SnapshotSession kSession = 7;

  SnapshotWindowsTest() { sender_.compress_with(compressor_); }

  void on_ready(std::uint64_t) { ++jobs_; }
  void finish_jobs() {
    while (loop_.fire_next(Instant::max())) {
    }
  }
  /// The sender's next chunk, as it arrives.
  ReceiveWindow::Arrival sent(const std::string& value) {
    const std::uint64_t number = sender_.end();
    sender_.add({.session = kSession,
                 .number = number,
                 .sizes = {{0, static_cast<std::uint32_t>(value.size())}},
                 .bytes = Buffer::copy_of(value)});
    finish_jobs();
    std::string bytes;
    for (const Buffer& part : sender_.find_ready(number)->parts) {
      bytes.append(part.view());
    }
    const SnapshotMessage message = decode_snapshot_message(Buffer::adopt(bytes)).value();
    if (const auto* compressed = std::get_if<CompressedChunk>(&message)) {
      return *compressed;
    }
    return std::get<SnapshotChunk>(message);
  }
  bool travels_compressed(const std::string& value) { return std::holds_alternative<CompressedChunk>(sent(value)); }

  const std::string repetitive_ = std::string(1000, 'x');
  const std::string incompressible_ = "0123456789";
  int jobs_ = 0;
  fakes::TestLoop loop_;
  env::RunLengthCompressor compressor_{loop_, loop_};
  const Callback<> on_ready_ = Callback<>::to<&SnapshotWindowsTest::on_ready>(this);
  SendWindow sender_{kSession, on_ready_};
  ReceiveWindow receiver_{&compressor_, 3, on_ready_};
};

TEST_F(SnapshotWindowsTest, APlainChunkDoesNotOvertakeACompressedOne) {
  for (const auto& chunk : {sent(repetitive_), sent(incompressible_)}) {
    ASSERT_TRUE(receiver_.add(chunk));
  }
  EXPECT_FALSE(receiver_.take().value());
  finish_jobs();
  EXPECT_EQ(receiver_.take().value().value().bytes.view(), repetitive_);
  EXPECT_EQ(receiver_.take().value().value().bytes.view(), incompressible_);
}

TEST_F(SnapshotWindowsTest, IncompressibleRecordsAreOnlySampled) {
  for (int i = 0; i < 64; ++i) {
    EXPECT_FALSE(travels_compressed(incompressible_));
  }
  EXPECT_EQ(jobs_, 4);
  EXPECT_TRUE(travels_compressed(repetitive_));
  EXPECT_TRUE(travels_compressed(repetitive_)) << "a good sample ends the sampling";
}

TEST_F(SnapshotWindowsTest, AChunkThatTheReceiverWouldNotExpandTravelsPlain) {
  EXPECT_FALSE(travels_compressed(std::string(kMaxExpandedChunkBytes, 'x')));
}

TEST_F(SnapshotWindowsTest, TheReceiverHoldsOneWindowAndExpandsOneChunk) {
  const std::vector chunks{sent(repetitive_), sent(repetitive_), sent(repetitive_), sent(repetitive_)};
  EXPECT_FALSE(receiver_.add(chunks[1]));
  EXPECT_TRUE(receiver_.add(chunks[0]));
  EXPECT_FALSE(receiver_.add(chunks[0]));
  EXPECT_TRUE(receiver_.add(chunks[1]) && receiver_.add(chunks[2]));
  EXPECT_FALSE(receiver_.add(chunks[3]));
  jobs_ = 0;
  finish_jobs();
  EXPECT_EQ(jobs_, 1);
}

TEST_F(SnapshotWindowsTest, AChunkWithOtherContentThanAnnouncedIsAnError) {
  const auto first = std::get<CompressedChunk>(sent(repetitive_));
  const auto second = std::get<CompressedChunk>(sent(repetitive_));
  for (const CompressedChunk& forged : {CompressedChunk{kSession, 0, first.plain_bytes - 1, first.bytes},
                                        CompressedChunk{kSession + 1, 0, first.plain_bytes, first.bytes},
                                        CompressedChunk{kSession, 0, second.plain_bytes, second.bytes},
                                        CompressedChunk{kSession, 0, 4, Buffer::copy_of("junk")}}) {
    ReceiveWindow window(&compressor_, 1, on_ready_);
    ASSERT_TRUE(window.add(forged));
    finish_jobs();
    EXPECT_FALSE(window.take());
  }
}

TEST_F(SnapshotWindowsTest, ACompressedChunkIsAnErrorWithoutACompressor) {
  ReceiveWindow window(nullptr, 1, on_ready_);
  ASSERT_TRUE(window.add(sent(repetitive_)));
  EXPECT_FALSE(window.take());
}

}  // namespace
}  // namespace quorate::group
