// Protocols without a log, on the node's log. Each cell is decided once, with the same value on every node, also after
// restarts and damage. The cells do not keep old segments of the log alive.

#include <random>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "group/cluster_for_test.h"

namespace quorate::group {
namespace {

using namespace std::chrono_literals;
using consensus::Loss;

class CellsTest : public testing::TestWithParam<const consensus::Protocol*> {
 protected:
  void SetUp() override {
    for (std::uint64_t i = 1; i <= 3; ++i) {
      ASSERT_TRUE(cluster_.start(i).has_value());
    }
  }
  /// Three nodes propose for each of the next `count` cells at the same time.
  void compete(int count) {
    for (int i = 0; i < count; ++i) {
      const std::string cell = "cell " + std::to_string(++last_cell_);
      for (std::uint64_t node = 1; node <= 3; ++node) {
        if (cluster_.nodes[node - 1].process != nullptr) {
          ASSERT_TRUE(cluster_.propose_cell(node, 1, cell, cell + " of n" + std::to_string(node)));
        }
      }
      if (i % 16 == 15) {
        cluster_.run(5ms);
      }
    }
  }
  [[nodiscard]] const std::map<std::string, std::string>& cells_of(std::uint64_t node) {
    return cluster_.process(node).cells.front()->values;
  }
  /// True if every live node knows every cell.
  [[nodiscard]] bool all_known() {
    const std::map<std::string, std::string>* first = nullptr;
    for (std::uint64_t node = 1; node <= 3; ++node) {
      if (cluster_.nodes[node - 1].process == nullptr) {
        continue;
      }
      const auto& cells = cells_of(node);
      if (cells.size() != last_cell_ || (first != nullptr && cells != *first)) {
        return false;
      }
      first = &cells;
    }
    return true;
  }
  /// Every node asks for the cells that it does not know.
  void learn_the_rest() {
    for (std::uint64_t node = 1; node <= 3; ++node) {
      if (cluster_.nodes[node - 1].process == nullptr) {
        continue;
      }
      for (std::uint64_t cell = 1; cell <= last_cell_; ++cell) {
        const std::string name = "cell " + std::to_string(cell);
        if (!cells_of(node).contains(name)) {
          cluster_.process(node)
              .host->cells(GroupId(1))
              .read(RequestId(++cluster_.last_request_id), Buffer::copy_of(name));
        }
      }
    }
  }
  [[nodiscard]] bool is_whole(std::uint64_t node) {
    const consensus::CoreStatus status = cluster_.process(node).host->cells(GroupId(1)).status();
    return status.loss.kind == Loss::Kind::none && !status.uncertain_tail;
  }
  [[nodiscard]] Loss::Kind loss_of(std::uint64_t node) {
    return cluster_.process(node).host->cells(GroupId(1)).status().loss.kind;
  }

  std::mt19937_64 random_{11};
  Cluster cluster_{
      {.groups = 1, .factory = GetParam()->cores, .log = {.segment_bytes = 16U << 10, .cache_bytes = 4U << 10}}};
  std::uint64_t last_cell_ = 0;
};
INSTANTIATE_TEST_SUITE_P(All, CellsTest, protocols::each_of_cells(), protocols::name_of_case);

TEST_P(CellsTest, AreDecidedOnceAmongCompetingProposers) {
  compete(200);
  ASSERT_TRUE(cluster_.run_until([this] { return all_known(); }));
  // Many cells share one write, although three proposers wrote each cell about three times.
  const wal::LogStats& log = cluster_.process(1).host->log_stats();
  EXPECT_LT(log.syncs, last_cell_) << log.frames << " frames";
}

TEST_P(CellsTest, SurviveAPowerLossOfAllNodes) {
  compete(100);
  ASSERT_TRUE(cluster_.run_until([this] { return all_known(); }));
  const std::map<std::string, std::string> before = cells_of(1);
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.kill(node);
  }
  for (std::uint64_t node = 1; node <= 3; ++node) {
    ASSERT_TRUE(cluster_.start(node).has_value());
  }
  learn_the_rest();
  ASSERT_TRUE(cluster_.run_until([this] { return all_known(); }));
  EXPECT_EQ(cells_of(2), before);
}

/// A core never writes a decided cell again. The log itself moves it out of segments that are to be recycled.
TEST_P(CellsTest, DoNotPinTheLog) {
  compete(20);
  ASSERT_TRUE(cluster_.run_until([this] { return all_known(); }));
  const std::map<std::string, std::string> before = cells_of(1);
  std::uint64_t max = 0;
  for (int i = 0; i < 3000; ++i) {  // each of them asks for promises, but decides nothing
    cluster_.process(1).host->cells(GroupId(1)).read(RequestId(++cluster_.last_request_id), Buffer::copy_of("open"));
    cluster_.run(1ms);
    max = std::max(max, cluster_.process(1).host->log_stats().live_segments);
  }
  const wal::LogStats& log = cluster_.process(1).host->log_stats();
  EXPECT_GT(log.bytes_written, 10 * (16U << 10));
  EXPECT_LT(max, 8U);
  EXPECT_GT(log.rewritten_bytes, 0U);
  for (std::uint64_t node = 1; node <= 3; ++node) {
    cluster_.kill(node);
    ASSERT_TRUE(cluster_.start(node).has_value());
    EXPECT_EQ(cells_of(node), before) << "the node's own log has all cells";
  }
}

TEST_P(CellsTest, ADamagedNodeIsRepairedByTheOthers) {
  int promises = 0;
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    SCOPED_TRACE(round);
    compete(8);
    cluster_.run(std::chrono::milliseconds(random_() % 30));
    const std::uint64_t victim = 1 + random_() % 3;
    cluster_.kill(victim);
    fakes::TestDisk& disk = cluster_.nodes[victim - 1].disk;
    const fakes::TestDisk whole = disk;
    std::vector<std::pair<fakes::TestDisk::Content*, std::size_t>> places;
    for (auto& [name, content] : disk.files) {
      content.durable = content.current();
      content.unsynced.clear();
      for (std::size_t at = 4096; at < content.durable.size(); ++at) {
        if (content.durable[at] != '\0') {
          places.emplace_back(&content, at);
        }
      }
    }
    const auto& [content, at] = places[random_() % places.size()];
    content->durable[at] ^= static_cast<char>(1U << random_() % 8);
    compete(4);
    if (const Status started = cluster_.start(victim); !started.has_value()) {
      EXPECT_EQ(started.error().code, ErrorCode::corrupt) << started.error().text;
      disk = whole;
      cluster_.nodes[victim - 1].process.reset();
      ASSERT_TRUE(cluster_.start(victim).has_value());
    }
    promises += loss_of(victim) == Loss::Kind::promises ? 1 : 0;
    // Until it is repaired, no other node may be damaged: two of three nodes without their promises would wait forever.
    ASSERT_TRUE(cluster_.run_until([&] { return is_whole(victim); })) << "it votes again";
    learn_the_rest();
    ASSERT_TRUE(cluster_.run_until([this] { return all_known(); }));
  }
  EXPECT_GT(promises, 10) << "it often had lost its promises";
}

}  // namespace
}  // namespace quorate::group
