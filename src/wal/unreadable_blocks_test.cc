// The log on a device with bad sectors: each block of a small log is unreadable in turn.

#include "wal/unreadable_blocks.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include <gtest/gtest.h>

#include "wal/log_format.h"
#include "wal/log_node_for_test.h"

namespace quorate::wal {
namespace {

constexpr std::uint64_t kFileBlock = env::kFileBlockBytes;

/// A log of one group, which is killed after its last write. Its payloads look like the filler of unreadable blocks.
void write_entries(LogNode& node, std::uint64_t count, std::size_t payload_bytes) {
  ASSERT_TRUE(node.open().has_value());
  for (std::uint64_t index = 1; index <= count; ++index) {
    node.append(1, {put_op(index, 1, std::string(payload_bytes, '\xFF'))});
    node.settle();
  }
  node.kill();
}

bool reports_loss(const Recovery& recovery) { return recovery.lost_frames || !recovery.damage_is_repaired; }

struct ReadOutcome {
  std::optional<Status> status;
  void on_done(std::uint64_t /*token*/, Status result) { status = std::move(result); }

  /// True if the read ends, and succeeds.
  bool succeeds(LogNode& node) {
    for (int step = 0; step < 10'000 && !status; ++step) {
      node.loop.pass(std::chrono::milliseconds(1));
      node.settle();
    }
    return status.has_value() && status->has_value();
  }
};

bool passes_scrub(LogNode& node) {
  ReadOutcome outcome;
  node.log->verify(Callback<Status>::to<&ReadOutcome::on_done>(&outcome));
  return outcome.succeeds(node);
}

/// Recovery returns all entries or reports a loss, and does the same again. It never writes to the block, so
/// everything is back once that is readable.
void check_unreadable(const LogNode& written, const std::string& name, std::uint64_t offset) {
  SCOPED_TRACE(name + ", offset " + std::to_string(offset));
  LogNode node(written.options);
  node.disk = written.disk;
  node.histories = written.histories;
  node.disk.files.at(name).unreadable_at = offset;
  std::optional<bool> has_loss;
  for (int start = 0; start < 2; ++start) {
    const Status opened = node.open();
    if (!opened && offset == 0 &&
        written.disk.files.at(name).durable.find_first_not_of('\0', kFileBlock) == std::string::npos) {
      node.kill();
      break;  // nothing tells which segment a file without frames is, so it may be missed
    }
    ASSERT_TRUE(opened.has_value()) << opened.error().text;
    EXPECT_EQ(reports_loss(node.recovery), has_loss.value_or(reports_loss(node.recovery)));
    has_loss = reports_loss(node.recovery);
    if (!*has_loss) {
      node.check_recovered();
    }
    EXPECT_TRUE(passes_scrub(node)) << "damage that is known must not stop the node again";
    node.loop.pass(std::chrono::seconds(1));
    node.settle();
    node.kill();
  }
  if (node.disk.files.contains(name)) {
    node.disk.files.at(name).unreadable_at.reset();
  }
  ASSERT_TRUE(node.open().has_value());
  EXPECT_TRUE(node.recovery.damage.empty()) << node.recovery.damage.front();
  node.check_recovered();
}

TEST(UnreadableBlocks, NoBlockLosesAnEntrySilentlyOrForGood) {
  for (const std::uint64_t count : {3, 10, 30}) {
    for (const std::size_t payload_bytes : {700, 9000}) {
      LogOptions options = small_log();
      options.rewrite_from_segments = 1000;
      LogNode written(options);
      write_entries(written, count, payload_bytes);
      for (const auto& [name, content] : written.disk.files) {
        for (std::uint64_t offset = 0; offset < content.durable.size() && !HasFailure(); offset += kFileBlock) {
          check_unreadable(written, name, offset);
        }
      }
    }
  }
}

TEST(UnreadableBlocks, TheLastBlockIsNoTornWrite) {
  LogNode node(small_log());
  write_entries(node, 7, 700);
  node.disk.files.at("log/segment-000001").unreadable_at = 2 * kFileBlock;
  ASSERT_TRUE(node.open().has_value());
  EXPECT_TRUE(node.recovery.lost_frames);
  EXPECT_EQ(node.recovery.torn_bytes, 0U);
}

TEST(UnreadableBlocks, AFileWithABadUnusedBlockLosesNothingAndIsNotUsedAgain) {
  const std::string name = "log/segment-000001";
  LogNode node(small_log());
  write_entries(node, 2, 700);
  node.disk.files.at(name).unreadable_at = 3 * kFileBlock;
  const std::string before = node.disk.files.at(name).current();
  ASSERT_TRUE(node.open().has_value());
  EXPECT_FALSE(reports_loss(node.recovery));
  EXPECT_FALSE(node.recovery.uncertain_tail);
  node.log->damage_recorded();
  node.append(1, {put_op(3, 1, "next")});
  node.settle();
  EXPECT_EQ(node.disk.files.at(name).current(), before);
  for (std::uint64_t round = 0; round < 3; ++round) {
    node.append(1, {discard_op(3, 1, "")});
    node.settle();
  }
  EXPECT_FALSE(node.disk.files.contains(name));
}

TEST(UnreadableBlocks, AFetchGoesAroundThePayloadOfAnotherGroup) {
  LogOptions options = small_log();
  options.cache_bytes = 0;
  LogNode node(options);
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {put_op(1, 1, "before")});
  node.append(2, {put_op(1, 1, std::string(9000, 'p'))});
  node.append(1, {put_op(2, 1, "after")});
  node.settle();
  node.disk.files.at("log/segment-000001").unreadable_at = 2 * kFileBlock;
  EXPECT_FALSE(passes_scrub(node));
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  EXPECT_EQ(node.recovery.groups.back().unreadable.size(), 1U);
  ReadOutcome fetched;
  node.log->fetch(GroupId(1), LogIndex(1), LogIndex(2), 1U << 20,
                  Callback<Status>::to<&ReadOutcome::on_done>(&fetched));
  EXPECT_TRUE(fetched.succeeds(node));
}

TEST(UnreadableBlocks, NoNewLogBeginsOverUnreadableHeaders) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.settle();
  node.kill();
  for (auto& [name, content] : node.disk.files) {
    content.unreadable_at = 0;
  }
  const std::size_t files = node.disk.files.size();
  const Status opened = node.open();
  ASSERT_FALSE(opened.has_value());
  EXPECT_EQ(opened.error().code, ErrorCode::corrupt);
  EXPECT_EQ(node.disk.files.size(), files);
}

}  // namespace
}  // namespace quorate::wal
