// Shrinks artificial failures and real runs.

#include "simulator/runs/shrink.h"

#include <algorithm>

#include <gtest/gtest.h>

#include "consensus/protocols/each_protocol_for_test.h"
#include "etcd/sim/workload.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;

FaultEvent fault(std::int64_t ms, Fault kind, std::uint32_t node) {
  return {.at = milliseconds(ms) + Duration(123), .fault = kind, .node = node, .details = {5}};
}

RunSettings large_run() {
  RunSettings settings;
  settings.safety_phase = milliseconds(2000);
  settings.nodes.mix = {.versions = true, .flags = true};
  settings.faults.schedule.emplace();
  for (std::int64_t i = 0; i < 20; ++i) {
    settings.faults.schedule->push_back(
        fault(50 + 90 * i, static_cast<Fault>(i % 5), static_cast<std::uint32_t>(i % 3 + 1)));
  }
  return settings;
}

bool has(const RunSettings& settings, const FaultEvent& wanted) {
  return std::ranges::any_of(*settings.faults.schedule, [&](const FaultEvent& event) {
    return event.fault == wanted.fault && event.node == wanted.node &&
           event.at / milliseconds(1) == wanted.at / milliseconds(1);
  });
}

TEST(ShrinkTest, KeepsExactlyWhatTheFailureNeeds) {
  const RunSettings large = large_run();
  const FaultEvent first = (*large.faults.schedule)[3];
  const FaultEvent second = (*large.faults.schedule)[11];
  int requested = 0;
  const RunSettings min = shrink(large, [&](const RunSettings& run) {
    ++requested;
    return has(run, first) && has(run, second) && run.clients >= 3 && run.groups >= 2 && run.watchers >= 1 &&
           run.nodes.mix.flags;
  });
  ASSERT_EQ(min.faults.schedule->size(), 2U);
  EXPECT_EQ((*min.faults.schedule)[0].at, milliseconds(320)) << "times are rounded";
  EXPECT_EQ((*min.faults.schedule)[1].at, milliseconds(1040));
  EXPECT_EQ(min.clients, 3U);
  EXPECT_EQ(min.groups, 2U);
  EXPECT_EQ(min.watchers, 1U);
  EXPECT_EQ(min.nodes.mix, (MixSettings{.versions = false, .flags = true}));
  EXPECT_LT(min.safety_phase, milliseconds(1040 + 10));
  EXPECT_LT(requested, 200);
}

/// With fewer clients only another variant of the run fails.
TEST(ShrinkTest, TriesOtherVariants) {
  const RunSettings min = shrink(large_run(), [](const RunSettings& run) {
    return run.clients >= 5 || (run.clients >= 2 && run.variant % 4 == 3);
  });
  EXPECT_EQ(min.clients, 2U);
  EXPECT_EQ(min.variant, 3U);
}

TEST(ShrinkTest, KeepsNothingIfNothingIsNeeded) {
  const RunSettings min = shrink(large_run(), [](const RunSettings&) { return true; });
  EXPECT_TRUE(min.faults.schedule->empty());
  EXPECT_EQ(min.clients, 1U);
  EXPECT_EQ(min.groups, 1U);
  EXPECT_EQ(min.watchers, 0U);
  EXPECT_EQ(min.safety_phase, milliseconds(0));
}

TEST(ShrinkTest, KeepsAllIfAllIsNeededOrTimeIsUp) {
  const RunSettings large = large_run();
  const RunSettings min = shrink(large, [](const RunSettings&) { return false; });
  EXPECT_EQ(min.faults.schedule, large.faults.schedule);
  EXPECT_EQ(min.safety_phase, large.safety_phase);
  EXPECT_EQ(min.clients, large.clients);
}

/// Some faults matter only together or in pairs. The result still fails, and no single fault can be removed.
TEST(ShrinkTest, NoSingleFaultCanBeRemovedFromTheResult) {
  const auto fails = [](const RunSettings& run) {
    std::uint64_t crashes = 0;
    for (const FaultEvent& event : *run.faults.schedule) {
      crashes += event.fault == Fault::crash ? 1 : 0;
    }
    return crashes >= 2 || run.faults.schedule->size() >= 15;
  };
  const RunSettings min = shrink(large_run(), fails);
  EXPECT_TRUE(fails(min));
  for (std::size_t i = 0; i < min.faults.schedule->size(); ++i) {
    RunSettings without = min;
    without.faults.schedule->erase(without.faults.schedule->begin() + static_cast<std::ptrdiff_t>(i));
    EXPECT_FALSE(fails(without)) << i;
  }
}

class RunsOfEachProtocol : public ::testing::TestWithParam<const consensus::Protocol*> {};
INSTANTIATE_TEST_SUITE_P(All, RunsOfEachProtocol, protocols::each_ordered(), protocols::name_of_case);

/// Replaying the recorded faults of a run injects the same kinds, equally often.
TEST_P(RunsOfEachProtocol, RepeatTheirRecordedFaults) {
  for (const std::uint64_t seed : {1U, 2U, 3U, 7U}) {
    RunSettings settings = etcd_settings(seed, GetParam()->cores);
    FaultSchedule injected;
    settings.faults.on_fault = [&](const FaultEvent& event) { injected.push_back(event); };
    const RunResult drawn = run(settings);
    settings.faults.schedule = parse_faults(to_text(injected));
    ASSERT_TRUE(settings.faults.schedule.has_value());
    EXPECT_EQ(*settings.faults.schedule, injected);
    injected.clear();
    const RunResult given = run(settings);
    EXPECT_EQ(given.faults, drawn.faults) << "seed " << seed;
    EXPECT_EQ(given.leader_changes, drawn.leader_changes) << "seed " << seed;
    EXPECT_EQ(given.trace_hash, run(settings).trace_hash);
    settings.variant = 1;
    EXPECT_NE(given.trace_hash, run(settings).trace_hash);
  }
}

/// A run is the same with and without a printed scenario.
TEST_P(RunsOfEachProtocol, AreTheSameWithAPrintedScenario) {
  RunSettings settings = etcd_settings(7, GetParam()->cores);
  const RunResult quiet = run(settings);
  std::size_t lines = 0;
  const RunPrinter scenario{.describe_message = [](ByteView) { return std::string("message"); },
                            .describe_state = [](ByteView) { return std::string("state"); },
                            .print = [&](std::string_view) { ++lines; }};
  settings.scenario = &scenario;
  EXPECT_EQ(run(settings).trace_hash, quiet.trace_hash);
  EXPECT_GT(lines, 1000U);
}

}  // namespace
}  // namespace quorate::sim
