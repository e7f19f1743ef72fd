// The log after crashes at every write, with every kind of torn write, and with damage to every byte.

#include <cstdio>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "wal/log_node_for_test.h"
#include "wal/log_random_replica_for_test.h"

namespace quorate::wal {
namespace {

/// Chooses the parts of an unsynced write that survive, following the ways in which disks fail.
fakes::TestDisk::Ranges random_survivors(const fakes::TestDisk::Write& write, std::mt19937_64& random) {
  const std::size_t size = write.bytes.size();
  switch (random() % 5) {
    case 0: return {};
    case 1: return {{0, size}};
    case 2: return {{0, random() % (size + 1)}};     // a prefix, torn at any byte
    case 3: return {{random() % (size + 1), size}};  // a suffix
    default: {
      fakes::TestDisk::Ranges ranges;  // any subset of the sectors
      for (std::size_t from = 0; from < size;) {
        const std::size_t to = std::min<std::size_t>(size, (write.offset + from) / 512 * 512 + 512 - write.offset);
        if (random() % 2 == 0) {
          ranges.emplace_back(from, to);
        }
        from = to;
      }
      return ranges;
    }
  }
}

/// Counts the events of all incarnations. The test checks that the hard cases occurred.
struct Met {
  std::uint64_t torn = 0;
  std::uint64_t uncertain = 0;
  std::uint64_t recycled = 0;
  std::uint64_t rewritten = 0;
  std::uint64_t purges = 0;
  std::uint64_t crashed_purges = 0;
};

/// Starts a purge whenever none runs, and lets its time pass.
void keep_purging(LogNode& node, Met& met) {
  if (node.purged) {
    met.purges += node.purged->has_value() ? 1 : 0;
    node.start_purge();
  }
  node.loop.pass(std::chrono::milliseconds(10));
}

void live_through_crashes(std::uint64_t seed, Met& met, bool purges = false) {
  std::mt19937_64 random(seed);
  LogOptions options = small_log();
  options.segment_bytes = (8U << 10) << (random() % 3);
  options.rewrite_from_segments = 2 + random() % 3;
  LogNode node(options, seed);
  std::vector<RandomReplica> replicas;
  for (std::uint64_t group = 1; group <= 3; ++group) {
    replicas.emplace_back(node, group, seed * 7 + group, true);
  }
  for (int incarnation = 0; incarnation < 10; ++incarnation) {
    const Status opened = node.open();
    ASSERT_TRUE(opened.has_value()) << "incarnation " << incarnation << ": " << opened.error().text;
    node.check_recovered();
    if (::testing::Test::HasFailure()) {
      FAIL() << "seed " << seed << ", incarnation " << incarnation;
    }
    met.torn += node.recovery.torn_bytes != 0 ? 1 : 0;
    met.uncertain += node.recovery.uncertain_tail ? 1 : 0;
    if (node.recovery.uncertain_tail && random() % 2 == 0) {
      node.log->tail_settled();
    }
    if (purges) {
      node.start_purge();
    }
    for (std::uint64_t steps = random() % 200; steps > 0; --steps) {
      if (purges) {
        keep_purging(node, met);
      }
      replicas[random() % 100 < 80 ? 0 : random() % 3].append_something();
      if (random() % 3 != 0) {
        node.loop.end_iteration();
      }
      for (std::uint64_t completions = random() % 4; completions > 0; --completions) {
        node.files->complete_one();
        node.loop.end_iteration();
      }
      if (random() % 50 == 0) {
        node.settle();
        node.loop.pass(std::chrono::milliseconds(300));
      }
    }
    ASSERT_FALSE(node.failure.has_value());
    met.crashed_purges += purges && !node.purged ? 1 : 0;
    met.recycled += node.log->stats().recycled_segments;
    met.rewritten += node.log->stats().rewritten_bytes;
    node.loop.end_iteration();
    node.kill();
    if (random() % 4 != 0) {
      node.disk.lose_power([&random](const fakes::TestDisk::Write& write) { return random_survivors(write, random); });
    }
    if (random() % 3 == 0) {
      // A crash during recovery, before anything that it wrote is durable.
      ASSERT_TRUE(node.open().has_value());
      node.kill();
      node.disk.lose_power([&random](const fakes::TestDisk::Write& write) { return random_survivors(write, random); });
    }
  }
}

TEST(LogCrash, KeepsAPrefixWithEverythingConfirmed) {
  Met met;
  for (std::uint64_t seed = 1; seed <= 40 && !HasFailure(); ++seed) {
    live_through_crashes(seed, met);
  }
  EXPECT_GT(met.torn, 40U);
  EXPECT_GT(met.uncertain, 10U);
  EXPECT_GT(met.recycled, 200U);
  EXPECT_GT(met.rewritten, 10'000U);
}

TEST(LogCrash, APurgeLosesNothing) {
  Met met;
  for (std::uint64_t seed = 1; seed <= 20 && !HasFailure(); ++seed) {
    live_through_crashes(seed, met, /*purges=*/true);
  }
  EXPECT_GT(met.purges, 100U);
  EXPECT_GT(met.crashed_purges, 50U);
}

/// A small log of two segments and several batches. Each test gets a damaged copy.
class DamagedLogTest : public ::testing::Test {
 protected:
  void write_log(bool marked, int appends = 18) {
    ASSERT_TRUE(node_.open().has_value());
    RandomReplica replica(node_, 1, 5);
    node_.append(2, {state_op("in the first segment")});
    for (int i = 0; i < appends; ++i) {
      replica.append_something();
      node_.settle();
    }
    if (marked) {
      node_.loop.pass(std::chrono::milliseconds(500));
      node_.settle();
    }
    node_.kill();
    disk_ = node_.disk;
    histories_ = node_.histories;
  }
  enum class Outcome : std::uint8_t { whole, refused, uncertain, damaged };

  /// Opens the damaged disk. Recovery must return everything confirmed, refuse the log, or report the possible loss.
  Outcome open_damaged_disk() {
    node_.histories = histories_;
    const Status opened = node_.open();
    Outcome outcome = Outcome::whole;
    if (!opened.has_value()) {
      EXPECT_TRUE(opened.error().code == ErrorCode::corrupt || opened.error().code == ErrorCode::newer_format);
      EXPECT_FALSE(opened.error().text.empty());
      outcome = Outcome::refused;
    } else if (!node_.recovery.damage.empty()) {
      outcome = Outcome::damaged;
      for (const RecoveredGroup& group : node_.recovery.groups) {
        check_damaged_group(group);
      }
      check_repair_lasts();
    } else {
      if (node_.recovery.uncertain_tail) {
        outcome = Outcome::uncertain;
        for (auto& [group, history] : node_.histories) {
          history.confirmed = WriteSeq(0);  // it reports a possible loss, but must not return other content
        }
      }
      node_.check_recovered();
    }
    node_.kill();
    return outcome;
  }

  /// A damaged log returns the newest content of a group, or marks the group as lost.
  void check_damaged_group(const RecoveredGroup& group) {
    const std::vector<GroupModel>& states = histories_.at(group.group).states;
    const GroupModel found = GroupModel::of(group);
    const bool tail_may_be_lost = node_.recovery.uncertain_tail;
    EXPECT_TRUE(node_.recovery.lost_frames || (!group.log_lost && !group.state_lost));
    EXPECT_TRUE(!group.log_lost || group.entries.empty());
    const auto has_log = [&](const GroupModel& once) {
      return once.base == found.base && holds(found, once, group.unreadable);
    };
    EXPECT_TRUE(group.log_lost || has_log(states.back()) || (tail_may_be_lost && std::ranges::any_of(states, has_log)))
        << "group " << group.group.value() << " holds " << found.text() << "\nnewest: " << states.back().text();
    const auto has_state = [&found](const GroupModel& once) { return once.state == found.state; };
    EXPECT_TRUE(group.state_lost || has_state(states.back()) ||
                (tail_may_be_lost && std::ranges::any_of(states, has_state)));
  }
  /// True if `found` has the same entries as `once` after the base of `found`.
  static bool holds(const GroupModel& found, const GroupModel& once, const std::vector<LogIndex>& unreadable) {
    auto entries = once.entries;
    entries.erase(entries.begin(), entries.upper_bound(found.base.index));
    for (const LogIndex index : unreadable) {
      if (entries.contains(index)) {
        std::get<2>(entries[index]).clear();
      }
    }
    return entries == found.entries;
  }
  /// Everything written after the damage must be complete from then on, although the damage is still there.
  void check_repair_lasts() {
    std::map<GroupId, GroupModel> expected;
    for (const RecoveredGroup& group : node_.recovery.groups) {
      if (!group.log_lost && !group.state_lost && group.unreadable.empty()) {
        expected[group.group] = GroupModel::of(group);
        continue;
      }
      std::vector<LogOp> ops = {{.kind = LogOp::Kind::reset_to,
                                 .entry = {.id = group.discarded},
                                 .generation = group.generation,
                                 .blob = group.discarded_blob},
                                {.kind = LogOp::Kind::set_state, .blob = group.state},
                                {.kind = LogOp::Kind::set_cell, .blob = Buffer::copy_of("what is lost")}};
      for (const LogEntry& entry : group.entries) {
        ops.push_back({.kind = LogOp::Kind::put, .entry = entry});
      }
      expected[group.group] = GroupModel::of(group);
      expected[group.group].cells[""] = "what is lost";
      node_.log->append(group.group, WriteSeq(0), std::move(ops));
    }
    for (const auto& [group, history] : histories_) {
      EXPECT_TRUE(node_.recovery.lost_frames || expected.contains(group)) << "group " << group.value() << " is gone";
    }
    node_.settle();
    node_.kill();
    ASSERT_TRUE(node_.open().has_value());
    for (const RecoveredGroup& group : node_.recovery.groups) {
      EXPECT_FALSE(group.log_lost || group.state_lost || !group.unreadable.empty()) << group.group.value();
      EXPECT_EQ(GroupModel::of(group), expected[group.group]) << GroupModel::of(group).text();
    }
  }

  LogNode node_{{.segment_bytes = 8U << 10, .cache_bytes = 0, .rewrite_from_segments = 100}};
  fakes::TestDisk disk_;
  std::map<GroupId, LogNode::History> histories_;
};

TEST_F(DamagedLogTest, AFlippedBitAnywhereIsDetectedOrHarmless) {  // F-D6, C-02, I-50, I-51
  for (const bool open_damaged : {false, true}) {
    for (const bool marked : {false, true}) {
      node_.options.open_damaged = open_damaged;
      node_.disk = {};
      node_.histories.clear();
      write_log(marked);
      std::map<Outcome, int> outcomes;
      for (const auto& [name, content] : disk_.files) {
        const std::size_t last = content.durable.find_last_not_of('\0') + 16;
        for (std::size_t at = 0; at < content.durable.size() && !HasFailure(); ++at) {
          const bool empty = content.durable[at] == '\0' && (at > 128 && at < 4096 ? true : at > last);
          if (empty && at % 61 != 0) {
            continue;  // the unused part of the header block, and the space after the log
          }
          for (unsigned bit = 0; bit < 8; ++bit) {
            if (bit != at % 8 && at % 7 != 0) {
              continue;  // all bits of every seventh byte, one bit of the others
            }
            node_.disk = disk_;
            node_.disk.files[name].durable[at] ^= static_cast<char>(1U << bit);
            SCOPED_TRACE(name + " byte " + std::to_string(at) + " bit " + std::to_string(bit));
            ++outcomes[open_damaged_disk()];
          }
        }
      }
      std::printf("flipped bits: %d harmless, %d refused, %d uncertain, %d opened as damaged\n",
                  outcomes[Outcome::whole], outcomes[Outcome::refused], outcomes[Outcome::uncertain],
                  outcomes[Outcome::damaged]);
      EXPECT_GT(outcomes[open_damaged ? Outcome::damaged : Outcome::refused], 1000);
      EXPECT_GT(outcomes[Outcome::whole], 100);
    }
  }
}

/// The last batch may have replaced or moved the last records of older segments.
TEST_F(DamagedLogTest, DamageToTheLastBatchLosesNothingElse) {
  constexpr int kAppends = 120;
  node_.options.rewrite_from_segments = 2;
  int uncertain = 0;
  for (int appends = 1; appends <= kAppends && !HasFailure(); ++appends) {
    for (const bool restarts : {false, true}) {
      node_.disk = {};
      node_.histories.clear();
      write_log(false, appends);
      if (restarts) {
        ASSERT_TRUE(node_.open().has_value());
        node_.settle();
        node_.kill();
        disk_ = node_.disk;
      }
      for (const auto& [name, content] : disk_.files) {
        const std::size_t last = content.durable.find_last_not_of('\0');
        for (const std::size_t back : {8, 60, 120, 250}) {
          if (last == std::string::npos || last < 4096 + back) {
            continue;
          }
          SCOPED_TRACE(name + ", " + std::to_string(back) + " bytes before its end, after " + std::to_string(appends) +
                       " appends");
          node_.disk = disk_;
          node_.disk.files[name].durable[last - back] ^= 0x10;
          uncertain += open_damaged_disk() == Outcome::uncertain ? 1 : 0;
        }
      }
    }
  }
  EXPECT_GT(uncertain, kAppends);
}

TEST_F(DamagedLogTest, BelowAMarkEveryDamageOfAFrameIsRefused) {
  node_.options.open_damaged = false;
  write_log(true);
  const std::string name = "log/segment-000001";
  const std::string& bytes = disk_.files.at(name).durable;
  for (std::size_t at = 4096; at < bytes.size() && !HasFailure(); ++at) {
    if (ByteView(bytes).substr(at).find_first_not_of('\0') == ByteView::npos) {
      break;  // after the log's end
    }
    node_.disk = disk_;
    node_.disk.files[name].durable[at] ^= 0x10;
    const Status opened = node_.open();
    EXPECT_TRUE(!opened.has_value() || !node_.recovery.uncertain_tail) << at;
    node_.kill();
  }
}

TEST_F(DamagedLogTest, ALostOrMisdirectedWriteIsDetected) {  // F-D7, F-D8, C-07, C-08
  for (const bool open_damaged : {false, true}) {
    node_.options.open_damaged = open_damaged;
    node_.disk = {};
    node_.histories.clear();
    write_log(true);
    for (const auto& [name, content] : disk_.files) {
      const std::size_t last = content.durable.find_last_not_of('\0');
      for (std::size_t block = 0; block + 512 <= content.durable.size() && !HasFailure(); block += 512) {
        if (block + 512 > last && block <= last) {
          continue;  // without the log's last sector, nothing shows that there was more
        }
        SCOPED_TRACE(name + " sector at " + std::to_string(block));
        node_.disk = disk_;
        node_.disk.files[name].durable.replace(block, 512, 512, '\0');
        (void)open_damaged_disk();
        for (const std::size_t from : {std::size_t{4096}, std::size_t{4608}, std::size_t{5120}}) {
          node_.disk = disk_;
          node_.disk.files[name].durable.replace(block, 512, content.durable.substr(from, 512));
          (void)open_damaged_disk();
        }
      }
    }
  }
}

TEST_F(DamagedLogTest, AZeroedEndOfASegmentIsDamageIfTheNextSegmentHasFrames) {
  LogNode node({.segment_bytes = 8U << 10, .open_damaged = true});
  ASSERT_TRUE(node.open().has_value());
  for (std::uint64_t index = 1; index <= 5; ++index) {
    node.append(1, {put_op(index, 1, std::string(1000, 'x'))});
    node.settle();
  }
  node.kill();
  ASSERT_EQ(node.disk.files.erase("log/segment-000003"), 1U) << "the spare segment, which may not exist yet";
  std::string& bytes = node.disk.files.at("log/segment-000001").durable;
  std::fill(bytes.begin() + 4096, bytes.end(), '\0');
  ASSERT_TRUE(node.open().has_value());
  EXPECT_TRUE(node.recovery.lost_frames) << "the log must not look empty";
}

TEST_F(DamagedLogTest, AMissingOrForeignSegmentIsNamed) {
  write_log(false, 60);
  ASSERT_GE(disk_.files.size(), 3U);
  node_.disk = disk_;
  node_.disk.files.erase("log/segment-000001");
  Status opened = node_.open();
  ASSERT_FALSE(opened.has_value());
  EXPECT_NE(opened.error().text.find("segment 1 is missing"), std::string::npos) << opened.error().text;
  node_.disk = disk_;
  node_.disk.files["log/segment-000001"].durable.resize(6000);
  opened = node_.open();
  ASSERT_FALSE(opened.has_value());
  EXPECT_NE(opened.error().text.find("shorter"), std::string::npos) << opened.error().text;

  LogNode other({.segment_bytes = 8U << 10}, 99);
  ASSERT_TRUE(other.open().has_value());
  other.kill();
  node_.disk = disk_;
  node_.disk.files["log/segment-000009"] = other.disk.files.at("log/segment-000001");
  opened = node_.open();
  ASSERT_FALSE(opened.has_value());
  EXPECT_NE(opened.error().text.find("another log"), std::string::npos) << opened.error().text;
}

/// Other groups continue and empty the damaged segment, but this group has not recorded its loss yet.
TEST_F(DamagedLogTest, DamageIsReportedAgainUntilItsLossIsRecorded) {  // C-02
  for (const bool is_noted : {false, true}) {
    LogNode node({.segment_bytes = 8U << 10, .open_damaged = true});
    ASSERT_TRUE(node.open().has_value());
    node.append(1, {state_op("voted"), put_op(1, 1, std::string(100, 'a'))});
    node.settle();
    node.append(1, {state_op("voted again"), put_op(2, 1, std::string(100, 'b'))});
    node.settle();
    node.append(1, {put_op(3, 1, std::string(100, 'c'))});
    node.settle();
    node.kill();
    std::string& bytes = node.disk.files.at("log/segment-000001").durable;
    bytes[bytes.find("voted again") - 20] ^= 1;  // in the frame's description
    ASSERT_TRUE(node.open().has_value());
    ASSERT_TRUE(node.recovery.groups.front().state_lost);
    if (is_noted) {
      node.append(1, {reset_op(3, 1, 2, ""), state_op("voted again")});
      node.log->damage_recorded();
    }
    for (std::uint64_t index = 1; index <= 400; ++index) {
      node.append(2, {put_op(index, 1, std::string(200, 'x'))});
      if (index > 2) {
        node.append(2, {discard_op(index - 2, 1, "")});
      }
      node.settle();
    }
    EXPECT_EQ(node.log->stats().recycled_segments > 0, is_noted);
    node.kill();
    ASSERT_TRUE(node.open().has_value());
    EXPECT_EQ(node.recovery.damage.empty(), is_noted);
    EXPECT_EQ(node.recovery.groups.front().state_lost, !is_noted);
  }
}

/// A snapshot had taken the group far ahead, and its frame is damaged. So new entries follow old ones with a large gap.
TEST_F(DamagedLogTest, ALostSnapshotFarAheadIsReported) {
  constexpr std::uint64_t kFar = 50'000'000;
  LogNode node({.segment_bytes = 8U << 10, .open_damaged = true});
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {state_op("voted"), put_op(1, 1, "old"), put_op(2, 1, "old")});
  node.settle();
  node.append(1, {reset_op(kFar, 2, 2, "the lost frame")});
  node.settle();
  node.append(1, {put_op(kFar + 1, 2, "new")});
  node.settle();
  node.kill();
  std::string& bytes = node.disk.files.at("log/segment-000001").durable;
  bytes[bytes.find("the lost frame")] ^= 1;
  for (int incarnation = 0; incarnation < 2; ++incarnation) {
    ASSERT_TRUE(node.open().has_value());
    EXPECT_FALSE(node.recovery.damage.empty());
    ASSERT_TRUE(node.recovery.groups.front().log_lost);
    EXPECT_EQ(node.recovery.groups.front().lost_end, (EntryId{LogIndex(kFar + 1), Term(2)}));
    node.kill();
  }
}

TEST_F(DamagedLogTest, AnUncertainTailStaysUncertainUntilItIsSettled) {
  LogNode node({.segment_bytes = 64U << 10});
  ASSERT_TRUE(node.open().has_value());
  node.append(1, {put_op(1, 1, "first")});
  node.settle();
  node.append(1, {put_op(2, 1, std::string(100, 'z'))});
  node.settle();
  node.kill();
  std::string& bytes = node.disk.files.at("log/segment-000001").durable;
  bytes[bytes.find("zzzz") + 50] ^= 1;
  for (int incarnation = 0; incarnation < 3; ++incarnation) {
    ASSERT_TRUE(node.open().has_value());
    EXPECT_TRUE(node.recovery.uncertain_tail) << incarnation;
    ASSERT_EQ(node.recovery.groups.size(), 1U);
    EXPECT_EQ(node.recovery.groups[0].entries.size(), 1U);
    if (incarnation == 1) {
      node.settle();
      node.loop.pass(std::chrono::seconds(1));
      node.settle();
    }
    node.kill();
  }
  ASSERT_TRUE(node.open().has_value());
  node.log->tail_settled();
  node.settle();
  node.loop.pass(std::chrono::seconds(1));
  node.settle();
  node.kill();
  ASSERT_TRUE(node.open().has_value());
  EXPECT_FALSE(node.recovery.uncertain_tail);
}

}  // namespace
}  // namespace quorate::wal
