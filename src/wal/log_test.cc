// The log through its interface: batches, confirmations, recovery after a clean stop, marks, failures.

#include "wal/log.h"

#include <gtest/gtest.h>

#include "base/version.h"
#include "codec/added_fields.h"
#include "codec/crc32c.h"
#include "wal/log_format.h"
#include "wal/log_node_for_test.h"

namespace quorate::wal {
namespace {

using std::chrono::milliseconds;

TEST(Log, ConfirmsAfterTheWriteAndRecoversIt) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  EXPECT_TRUE(node.recovery.groups.empty());
  node.append(1, {state_op("vote"), put_op(1, 1, "a"), put_op(2, 1, "")});
  node.append(2, {cell_op("k", "v"), reset_op(7, 3, 2, "members")});
  EXPECT_EQ(node.log->term_of(GroupId(1), LogIndex(2)), Term(1));
  EXPECT_EQ(node.log->term_of(GroupId(1), LogIndex(3)), std::nullopt);
  node.loop.end_iteration();
  EXPECT_EQ(node.confirmations, 0U) << "nothing is durable before the write completed";
  node.settle();
  EXPECT_EQ(node.histories[GroupId(1)].confirmed, WriteSeq(1));
  EXPECT_EQ(node.histories[GroupId(2)].confirmed, WriteSeq(2));
  EXPECT_EQ(node.log->unsynced_bytes(), 0U);
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  EXPECT_EQ(node.recovery.frames, 2U);
  EXPECT_FALSE(node.recovery.uncertain_tail);
  EXPECT_EQ(node.recovery.torn_bytes, 0U);
  node.check_recovered();
}

TEST(Log, EverythingThatArrivesDuringAWriteIsTheNextWrite) {
  LogNode node({});
  ASSERT_TRUE(node.open().has_value());
  node.settle();
  const std::uint64_t before = node.files->durable_writes;
  for (std::uint64_t i = 1; i <= 10; ++i) {
    node.append(i, {put_op(1, 1, "together")});
  }
  node.loop.end_iteration();
  for (std::uint64_t i = 1; i <= 10; ++i) {
    node.append(i, {put_op(2, 1, "while it is written")});
    node.loop.end_iteration();
  }
  node.settle();
  EXPECT_EQ(node.files->durable_writes - before, 2U);
  EXPECT_EQ(node.log->stats().syncs, 2U);
  EXPECT_EQ(node.log->stats().frames, 20U);
}

TEST(Log, APutCostsOneSyncAndAtMost64BytesMore) {
  LogNode node({});
  ASSERT_TRUE(node.open().has_value());
  node.settle();
  const LogStats before = node.log->stats();
  for (std::uint64_t i = 1; i <= 100; ++i) {
    node.append(1, {put_op(i, 5, std::string(256, 'x'))});
    node.settle();
    node.loop.pass(milliseconds(1));
    node.settle();
  }
  EXPECT_EQ(node.log->stats().syncs - before.syncs, 100U);
  EXPECT_LE(node.log->stats().bytes_written - before.bytes_written, 100U * (256 + 64));
}

TEST(Log, AQuietLogWritesOneMark) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.settle();
  node.append(1, {put_op(1, 1, "a")});
  node.settle();
  const std::uint64_t syncs = node.log->stats().syncs;
  node.loop.pass(milliseconds(190));
  node.settle();
  EXPECT_EQ(node.log->stats().syncs, syncs) << "not quiet for long enough";
  for (int i = 0; i < 20; ++i) {
    node.loop.pass(milliseconds(100));
    node.settle();
  }
  EXPECT_EQ(node.log->stats().syncs, syncs + 1);
}

TEST(Log, RecoveryOfALongLogTakesNoMoreMemoryThanTheCache) {
  LogOptions options = small_log();
  options.recovered_kind = 7;
  LogNode node(options);
  ASSERT_TRUE(node.open().has_value());
  constexpr std::uint64_t kEntries = 100;
  for (std::uint64_t i = 1; i <= kEntries; ++i) {
    node.append(1, {put_op(i, 1, std::string(1000, 'x'), i % 10 == 0 ? 7 : 1)});
    node.settle();
  }
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  std::size_t bytes = 0;
  for (const LogEntry& entry : node.recovery.groups.at(0).entries) {
    if (entry.kind == 7) {
      EXPECT_EQ(entry.payload.size(), 1000U) << entry.id.index.value();
    } else {
      bytes += entry.payload.size();
    }
  }
  EXPECT_EQ(node.recovery.groups.at(0).entries.size(), kEntries);
  EXPECT_LE(bytes, options.cache_bytes);
}

TEST(Log, LargePayloadsAreGatheredAndReadBack) {
  LogOptions options = small_log();
  options.cache_bytes = 0;
  LogNode node(options);
  ASSERT_TRUE(node.open().has_value());
  const std::string large(70'000, 'L');  // larger than a segment
  node.append(1, {put_op(1, 1, large), put_op(2, 1, "small"), put_op(3, 1, std::string(3000, 'm'))});
  node.settle();
  node.append(1, {put_op(4, 1, "more")});
  node.settle();
  std::vector<LogEntry> out;
  EXPECT_FALSE(node.log->cached(GroupId(1), LogIndex(1), LogIndex(4), 1U << 20, out)) << "the cache holds nothing";
  struct Done {
    int ok = 0;
    void on_done(std::uint64_t, Status status) { ok += status.has_value() ? 1 : 0; }
  } done;
  node.log->fetch(GroupId(1), LogIndex(1), LogIndex(3), 1U << 20, Callback<Status>::to<&Done::on_done>(&done));
  node.settle();
  EXPECT_EQ(done.ok, 1);
  ASSERT_TRUE(node.log->cached(GroupId(1), LogIndex(1), LogIndex(3), 1U << 20, out));
  ASSERT_EQ(out.size(), 3U);
  EXPECT_EQ(out[0].payload.view(), large);
  EXPECT_EQ(out[1].payload.view(), "small");
  EXPECT_EQ(out[2].payload.size(), 3000U);
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
}

TEST(Log, AFetchOfADamagedPayloadFails) {
  LogOptions options = small_log();
  options.cache_bytes = 0;
  LogNode node(options);
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {put_op(1, 1, std::string(500, 'p'))});
  node.settle();
  std::string& bytes = node.disk.files.at("log/segment-000001").durable;
  bytes[bytes.find("pppp") + 100] ^= 4;
  struct Done {
    std::optional<Error> error;
    void on_done(std::uint64_t, Status status) { error = status.error(); }
  } done;
  node.log->fetch(GroupId(1), LogIndex(1), LogIndex(1), 1000, Callback<Status>::to<&Done::on_done>(&done));
  node.settle();
  ASSERT_TRUE(done.error.has_value());
  EXPECT_EQ(done.error->code, ErrorCode::corrupt);
}

struct Verified {
  std::optional<Status> status;
  void on_done(std::uint64_t, Status said) { status = std::move(said); }
};

Status verify(LogNode& node) {
  Verified verified;
  node.log->verify(Callback<Status>::to<&Verified::on_done>(&verified));
  for (int i = 0; i < 1000 && !verified.status; ++i) {
    node.loop.pass(milliseconds(1));
    node.settle();
  }
  EXPECT_TRUE(verified.status.has_value());
  return verified.status.value_or(Status());
}

/// Verification reads the disk for all groups, even if the payloads are in memory.
TEST(Log, VerifyReadsEverythingThatIsDurable) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  for (std::uint64_t index = 1; index <= 40; ++index) {
    for (const std::uint64_t group : {1, 2}) {
      node.append(group, {put_op(index, 1, std::to_string(group) + std::string(900, 'p') + std::to_string(index))});
    }
    node.settle();
  }
  EXPECT_TRUE(verify(node).has_value());
  for (const std::string& text : {"1" + std::string(900, 'p') + "40", "2" + std::string(900, 'p') + "39"}) {
    int flipped = 0;
    for (auto& [name, content] : node.disk.files) {
      if (const std::size_t at = content.durable.find(text); at != std::string::npos) {
        content.durable[at + 500] ^= 4;
        const Status found = verify(node);
        ASSERT_FALSE(found.has_value());
        EXPECT_EQ(found.error().code, ErrorCode::corrupt);
        EXPECT_NE(found.error().text.find("segment"), std::string::npos) << found.error().text;
        content.durable[at + 500] ^= 4;
        ++flipped;
      }
    }
    EXPECT_EQ(flipped, 1) << "a payload stands in one place";
  }
  EXPECT_TRUE(verify(node).has_value());
}

/// A lost frame had discarded the entries of the first segment, and a later frame released that segment.
TEST(Log, VerifySkipsEntriesWhoseSegmentWasReleasedByALostFrame) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  for (std::uint64_t index = 1; index <= 20; ++index) {
    node.append(1, {put_op(index, 1, std::string(900, 'p'))});
    node.settle();
  }
  const std::string first = node.disk.files.at("log/segment-000001").durable;
  node.append(1, {discard_op(20, 1, "the lost frame")});
  node.settle();
  for (int i = 0; i < 2; ++i) {
    node.append(2, {state_op("vote")});
    node.settle();
  }
  node.kill();
  node.disk.files.at("log/segment-000001").durable = first;  // the file was not reused before the crash
  for (auto& [name, content] : node.disk.files) {
    if (const std::size_t at = content.durable.find("the lost frame"); at != std::string::npos) {
      content.durable[at] ^= 4;
    }
  }
  ASSERT_TRUE(node.open().has_value());
  ASSERT_TRUE(node.recovery.lost_frames);
  node.append(2, {state_op("vote")});
  node.settle();
  EXPECT_TRUE(verify(node).has_value());
}

TEST(Log, AFailedWriteConfirmsNothingEverAgain) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.settle();
  node.append(1, {put_op(1, 1, "a")});
  node.files->fail_next_write = true;
  node.settle();
  ASSERT_TRUE(node.failure.has_value());
  EXPECT_EQ(node.failure->code, ErrorCode::io);
  node.append(1, {put_op(2, 1, "b")});
  node.settle();
  node.loop.pass(std::chrono::seconds(5));
  node.settle();
  EXPECT_EQ(node.confirmations, 0U);
}

// After a failed sync the kernel keeps the pages in its cache and marks them as clean, so no later sync writes them.
TEST(Log, RecoveryRewritesABatchThatIsOnlyInThePageCache) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.settle();
  node.append(1, {put_op(1, 1, "only cached")});
  node.files->fail_next_write = true;
  node.settle();
  node.kill();
  node.lies_about_writes = true;  // so the power loss below chooses among all writes from the failed one on
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
  node.append(1, {put_op(2, 1, "confirmed")});
  node.settle();
  node.kill();
  bool has_dropped = false;
  node.disk.lose_power([&has_dropped](const fakes::TestDisk::Write& write) {
    const bool is_failed_write = write.bytes.contains("only cached") && !std::exchange(has_dropped, true);
    return is_failed_write ? fakes::TestDisk::Ranges{} : fakes::TestDisk::Ranges{{0, write.bytes.size()}};
  });
  ASSERT_TRUE(node.open().has_value());
  ASSERT_EQ(node.recovery.groups.size(), 1U);
  EXPECT_EQ(node.recovery.groups[0].entries.size(), 2U);
  node.check_recovered();
}

TEST(Log, AFullDiskStopsTheLogOnlyWhenASegmentIsMissing) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.files->disk_full = true;
  node.settle();
  EXPECT_FALSE(node.failure.has_value());
  for (std::uint64_t i = 1; i <= 100 && !node.failure.has_value(); ++i) {
    node.append(1, {put_op(i, 1, std::string(300, 'x'))});
    node.settle();
  }
  ASSERT_TRUE(node.failure.has_value());
  EXPECT_EQ(node.failure->code, ErrorCode::no_space);
  EXPECT_GT(node.confirmations, 20U);
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
}

TEST(Log, DiscardedSegmentsAreUsedAgain) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  for (std::uint64_t i = 1; i <= 2000; ++i) {
    node.append(1, {put_op(i, 1, std::string(200, static_cast<char>('a' + i % 26)))});
    if (i % 10 == 0) {
      node.append(1, {discard_op(i - 5, 1, "m")});
    }
    node.settle();
  }
  EXPECT_LE(node.disk.files.size(), 5U);
  EXPECT_GT(node.log->stats().recycled_segments, 20U);
  EXPECT_EQ(node.histories[GroupId(1)].confirmed, WriteSeq(2200));
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
}

/// Runs a purge to its end.
Status purge(LogNode& node) {
  node.start_purge();
  for (int step = 0; step < 1000 && !node.purged; ++step) {
    node.loop.pass(milliseconds(10));
    node.settle();
  }
  return node.purged.value_or(fail(ErrorCode::io, "the purge does not end"));
}

bool has_bytes(const LogNode& node, ByteView bytes) {
  return std::ranges::any_of(node.disk.files, [&](const auto& file) { return file.second.durable.contains(bytes); });
}

TEST(Log, APurgeLeavesOnlyLiveRecordsInTheFiles) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.append(2, {state_op("an idle vote"), put_op(1, 1, "an idle entry")});
  for (std::uint64_t i = 1; i <= 500; ++i) {
    node.append(1, {put_op(i, 1, std::string(200, i <= 400 ? 's' : 'k'))});
    if (i % 200 == 0) {
      node.append(1, {discard_op(i, 1, "m")});
    }
    node.settle();
  }
  EXPECT_TRUE(has_bytes(node, "ssssssss"));
  EXPECT_TRUE(purge(node));
  EXPECT_FALSE(has_bytes(node, "ssssssss"));
  EXPECT_TRUE(purge(node)) << "with nothing new";
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
}

TEST(Log, APurgeOnAFullDiskFailsAndTheLogContinues) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {put_op(1, 1, "entry")});
  node.settle();
  node.files->disk_full = true;
  const Status purged = purge(node);
  EXPECT_TRUE(!purged && purged.error().code == ErrorCode::no_space);
  for (std::uint64_t i = 2; i <= 20; ++i) {
    node.append(1, {put_op(i, 1, std::string(200, 'x'))});
    node.settle();
  }
  EXPECT_FALSE(node.failure.has_value());
  node.files->disk_full = false;
  EXPECT_TRUE(purge(node));
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
}

TEST(Log, SegmentsThatAreReleasedTogetherAreUsedAgain) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  std::vector<std::string> names;
  for (std::uint64_t round = 1; round <= 10; ++round) {
    for (std::uint64_t i = 1; i <= 200; ++i) {  // about four segments
      node.append(1, {put_op((200 * round) + i, 1, std::string(200, 'x'))});
      node.settle();
    }
    node.append(1, {discard_op((200 * round) + 200, 1, "m")});
    node.settle();
    node.loop.pass(std::chrono::milliseconds(300));
    node.settle();
    std::vector<std::string> now;
    for (const auto& [name, file] : node.disk.files) {
      now.push_back(name);
    }
    if (round > 3) {
      EXPECT_EQ(now, names) << "round " << round;
    }
    names = std::move(now);
  }
}

/// Fills about six segments and releases them. Returns the bytes of the log's files.
std::uint64_t bytes_after_a_release(LogNode& node) {
  const std::string payload(node.options.segment_bytes / 40, 'x');
  std::uint64_t index = node.last_write_seq.value();
  for (int i = 0; i < 150; ++i) {
    node.append(1, {put_op(++index, 1, payload)});
    node.settle();
  }
  node.append(1, {discard_op(index, 1, "m")});
  node.settle();
  node.append(1, {put_op(index + 1, 1, "")});
  node.settle();
  std::uint64_t bytes = 0;
  for (const auto& [name, content] : node.disk.files) {
    bytes += content.current().size();
  }
  return bytes;
}

TEST(Log, KeepsFewerSparesIfTheyAreLarge) {
  for (const auto& [kept_bytes, spares] : {std::pair(256U << 20, 4U), std::pair(50U << 10, 3U), std::pair(1U, 2U)}) {
    LogOptions options = small_log();
    options.kept_bytes = kept_bytes;
    LogNode node(options);
    ASSERT_TRUE(node.open().has_value());
    EXPECT_EQ(bytes_after_a_release(node), (spares + 2) * options.segment_bytes) << "and the active one and the next";
  }
}

TEST(Log, DeletesSparesOfAMuchLargerSegmentSize) {
  LogNode node({.segment_bytes = 256U << 10});
  ASSERT_TRUE(node.open().has_value());
  EXPECT_GT(bytes_after_a_release(node), 5U * (256U << 10));
  node.kill();
  node.options.segment_bytes = 16U << 10;
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
  std::uint64_t bytes = 0;
  for (int i = 0; i < 8; ++i) {  // the active segment stays until it is full
    bytes = bytes_after_a_release(node);
  }
  EXPECT_LE(bytes, 7U * (16U << 10));
}

TEST(Log, AnIdleGroupDoesNotPinTheLog) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.append(2, {state_op("idle vote"), cell_op("c", "d"), discard_op(10, 2, "idle members"), put_op(11, 2, "entry"),
                  put_op(12, 2, std::string(900, 'e'))});
  node.append(3, {reset_op(40, 4, 9, "after a snapshot")});
  for (std::uint64_t i = 1; i <= 2000; ++i) {
    node.append(1, {put_op(i, 1, std::string(200, 'x'))});
    if (i % 10 == 0) {
      node.append(1, {discard_op(i - 5, 1, "m")});
    }
    node.settle();
  }
  EXPECT_GT(node.log->stats().rewritten_bytes, 1000U);
  EXPECT_LE(node.log->stats().live_segments, 6U);
  for (int incarnation = 0; incarnation < 2; ++incarnation) {
    node.kill();
    ASSERT_TRUE(node.open().has_value());
    node.check_recovered();
  }
}

TEST(Log, ALogOfSteadySizeNeedsThreeFiles) {
  LogOptions options = small_log();
  options.segment_bytes = 64U << 10;
  LogNode node(options);
  ASSERT_TRUE(node.open().has_value());
  node.append(2, {state_op("idle vote")});
  std::size_t max_files = 0;
  for (std::uint64_t i = 1; i <= 3000; ++i) {
    node.append(1, {put_op(i, 1, std::string(200, 'x'))});
    if (i % 10 == 0 && i > 100) {
      node.append(1, {discard_op(i - 100, 1, "m")});
    }
    node.settle();
    max_files = std::max(max_files, node.disk.files.size());
  }
  EXPECT_GT(node.log->stats().recycled_segments, 10U);
  EXPECT_EQ(max_files, 3U);
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
}

/// A member is down, so an idle group keeps a tail that fills most of the oldest segment, while another group keeps
/// writing.
TEST(Log, AnIdleGroupWithManyEntriesDoesNotPinTheLog) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.append(2, {state_op("idle vote"), cell_op("", "note"), discard_op(10, 2, "idle members")});
  for (std::uint64_t i = 11; i <= 70; ++i) {
    node.append(2, {put_op(i, 2, std::string(500, static_cast<char>('a' + i % 26)))});
    node.settle();
  }
  std::uint64_t max_segments = 0;
  std::uint64_t max_unsynced = 0;
  for (std::uint64_t i = 1; i <= 6000; ++i) {
    node.append(1, {put_op(i, 1, std::string(200, 'x'))});
    if (i % 10 == 0) {
      node.append(1, {discard_op(i - 5, 1, "m")});
    }
    node.loop.end_iteration();
    while (node.files->complete_one()) {
      max_unsynced = std::max<std::uint64_t>(max_unsynced, node.log->unsynced_bytes());
      node.loop.end_iteration();
    }
    max_segments = std::max(max_segments, node.log->stats().live_segments);
  }
  EXPECT_LE(max_segments, 24U);
  EXPECT_LE(max_unsynced, 3000U) << "old entries are moved in small frames";
  EXPECT_LE(node.log->stats().rewritten_bytes, node.log->stats().bytes_written / 3);
  for (int incarnation = 0; incarnation < 2; ++incarnation) {
    node.kill();
    ASSERT_TRUE(node.open().has_value());
    node.check_recovered();
  }
}

/// All entries are needed, so moving them would free no space.
TEST(Log, AFullLogIsNotMoved) {
  LogOptions options = small_log();
  options.segment_bytes = 64U << 10;
  LogNode node(options);
  ASSERT_TRUE(node.open().has_value());
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    node.append(1 + i % 2, {put_op(i, 1, std::string(2000, 'x'))});
    node.settle();
  }
  EXPECT_GT(node.log->stats().live_segments, 30U);
  EXPECT_EQ(node.log->stats().rewritten_bytes, 0U);
}

TEST(Log, RefusesANewerFormatNamingBothVersions) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.kill();
  std::string& bytes = node.disk.files.at("log/segment-000001").durable;
  // Version 7 in both copies, with a correct checksum.
  for (const std::size_t at : {std::size_t{0}, std::size_t{kHeaderSecondCopyAt}}) {
    bytes[at + 8] = 7;
    bytes.replace(at + 12, 4, 4, '\0');
    const std::uint32_t checksum = codec::crc32c(ByteView(bytes).substr(at, kHeaderCopyBytes));
    for (std::size_t i = 0; i < 4; ++i) {
      bytes[at + 12 + i] = static_cast<char>(static_cast<unsigned char>(checksum >> (8 * i)));
    }
  }
  const Status status = node.open();
  ASSERT_FALSE(status.has_value());
  EXPECT_EQ(status.error().code, ErrorCode::newer_format);
  EXPECT_NE(status.error().text.find("version 7"), std::string::npos) << status.error().text;
  EXPECT_NE(status.error().text.find("up to 1"), std::string::npos) << status.error().text;
}

/// A segment of a later version: a frame with an operation that this program does not know, and an end frame with an
/// added field.
std::string segment_of_a_later_version(bool is_critical) {
  codec::Writer fields;
  codec::write_added_field(fields, 1, "skipped");
  if (is_critical) {
    codec::write_critical_field(fields, 3, 9, "");
  }
  codec::Writer meta;
  for (const std::uint8_t byte : {1, 1, 1, 3}) {  // a group's frame; group 1, write 1, 3 operations
    meta.u8(byte);
  }
  meta.u8(static_cast<std::uint8_t>(LogOp::Kind::set_state));
  meta.sized_bytes("vote");
  meta.u8(8);
  meta.sized_bytes(fields.view());
  meta.u8(static_cast<std::uint8_t>(LogOp::Kind::set_cell));
  meta.sized_bytes("key");
  meta.sized_bytes("cell");
  std::string end;
  append_end_frame(end, FrameKind::batch_end, {.first_live = 1});
  codec::Writer end_meta;
  end_meta.bytes(ByteView(end).substr(kFrameHeadBytes));
  codec::write_added_field(end_meta, 1, "skipped");

  std::string segment = encode_segment_header({.log_id = 7, .sequence = 1, .first_live = 1, .capacity = 4096});
  const auto batch_start = static_cast<std::uint32_t>(segment.size());
  for (const std::string& description : {meta.take(), end_meta.take()}) {
    const std::size_t at = segment.size();
    segment.append(kFrameHeadBytes, '\0');
    segment.append(description);
    seal_frame(segment, at,
               {.batch_start = batch_start,
                .size = static_cast<std::uint32_t>(kFrameHeadBytes + description.size()),
                .meta_size = static_cast<std::uint32_t>(description.size())},
               {.log_id = 7, .sequence = 1}, at);
  }
  segment.append(64U << 10, '\0');
  return segment;
}

TEST(Log, RemovesAGroupWithEverythingThatKeptItsSegments) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {state_op("vote"), put_op(1, 1, std::string(2000, 'a')), cell_op("k", "v")});
  node.append(2, {state_op("stays")});
  node.settle();
  const std::uint64_t before = node.log->stats().live_records;
  node.append(1, {remove_op(3)});
  node.settle();
  EXPECT_EQ(node.log->stats().live_records, before - 2) << "of state, entry and cell, one record is left: the removal";
  EXPECT_EQ(node.log->term_of(GroupId(1), LogIndex(1)), std::nullopt);
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
  ASSERT_EQ(node.recovery.groups.size(), 2U);
  EXPECT_TRUE(node.recovery.groups[0].is_removed);
  EXPECT_EQ(node.recovery.groups[0].generation, Generation(3));
  node.append(1, {remove_op(0)});
  node.settle();
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  ASSERT_EQ(node.recovery.groups.size(), 1U) << "now the log knows nothing of it";
  EXPECT_EQ(node.recovery.groups[0].group, GroupId(2));
}

TEST(Log, AGroupThatBeginsAgainAfterItsRemovalKeepsTheNewGeneration) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {state_op("vote"), put_op(1, 1, "old")});
  node.append(1, {remove_op(2)});
  node.append(1, {put_op(1, 1, "new")});
  node.settle();
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  node.check_recovered();
  const RecoveredGroup& group = node.recovery.groups.at(0);
  EXPECT_FALSE(group.is_removed);
  EXPECT_EQ(group.generation, Generation(2));
  EXPECT_TRUE(group.state.empty());
  ASSERT_EQ(group.entries.size(), 1U);
  EXPECT_EQ(group.entries[0].payload.view(), "new");
}

TEST(Log, FetchesOfARemovedGroupEndAtOnce) {
  LogNode node(small_log());
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {put_op(1, 1, std::string(9000, 'a')), put_op(2, 1, "b")});
  node.settle();
  struct Caller {
    void on_fetched(std::uint64_t, Status status) { ended += status.has_value() ? 1 : 100; }
    int ended = 0;
  } caller;
  node.log->fetch(GroupId(1), LogIndex(1), LogIndex(1), 1, Callback<Status>::to<&Caller::on_fetched>(&caller));
  node.append(1, {remove_op(0)});
  EXPECT_EQ(caller.ended, 0) << "not inside the call";
  node.loop.pass(std::chrono::milliseconds(1));
  EXPECT_EQ(caller.ended, 1);
  node.settle();
  EXPECT_EQ(caller.ended, 1) << "not again when the disk has read it";
}

TEST(Log, SkipsWhatALaterVersionHasAdded) {
  LogNode node(small_log());
  node.disk.files["log/segment-000001"].durable = segment_of_a_later_version(false);
  ASSERT_TRUE(node.open().has_value());
  ASSERT_EQ(node.recovery.groups.size(), 1U);
  EXPECT_EQ(node.recovery.groups[0].state.view(), "vote");
  ASSERT_EQ(node.recovery.groups[0].cells.size(), 1U) << "the operation after the unknown one counts";
  EXPECT_EQ(node.recovery.groups[0].cells[0].second.view(), "cell");
}

TEST(Log, DoesNotOpenWithAnUnknownCriticalOperationAndNamesIt) {
  LogNode node(small_log());
  node.disk.files["log/segment-000001"].durable = segment_of_a_later_version(true);
  const Status status = node.open();
  ASSERT_FALSE(status.has_value());
  EXPECT_EQ(status.error().code, ErrorCode::newer_format);
  EXPECT_EQ(status.error().text,
            "A newer version wrote the write-ahead log: log/segment-000001, offset 4096: there is field 3, which "
            "version 9 has added; this program knows version " +
                std::to_string(kNewestVersion) + ". Start this node with the newer binary.");
}

}  // namespace
}  // namespace quorate::wal
