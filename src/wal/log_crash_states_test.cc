// Every crash of a small log, and many of larger ones: after each change of the disk, the log is recovered from every
// legal state of the disk. I-51: recovery returns everything confirmed, and a prefix of the rest. I-52: recovery is
// idempotent, even after a crash.

#include <cstdio>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "wal/crash_states_for_test.h"
#include "wal/log_node_for_test.h"
#include "wal/log_random_replica_for_test.h"

namespace quorate::wal {
namespace {

constexpr std::size_t kAllUpTo = 10;    // with up to this many choices, all combinations are checked
constexpr std::size_t kFewUpTo = 4;     // the same for crashes in the middle of a recovery
constexpr std::size_t kViolations = 3;  // stop after this many

using Groups = std::map<GroupId, GroupModel>;

/// The legal outcomes for one group at one moment: at least `confirmed`, at most `appended` of its states.
struct Promise {
  std::size_t confirmed = 0;
  std::size_t appended = 0;
  friend auto operator<=>(const Promise&, const Promise&) = default;
};
using Promises = std::map<GroupId, Promise>;

/// A moment at which the power may fail.
struct Moment {
  fakes::TestDisk disk;
  Promises promises;
};

struct Counts {
  std::uint64_t moments = 0;
  std::uint64_t states = 0;       ///< distinct states
  std::uint64_t torn = 0;         ///< recovery cut an incomplete tail
  std::uint64_t uncertain = 0;    ///< recovery could not tell whether the tail was confirmed
  std::uint64_t in_recovery = 0;  ///< states of crashes in the middle of a recovery
};

/// Recovers from crash states and collects the violations.
class Checker {
 public:
  Checker(const LogOptions& options, const std::map<GroupId, LogNode::History>& histories, std::uint64_t seed)
      : options_(options), histories_(histories), random_(seed) {}

  /// Checks all states of all moments. For each `every`-th state it also checks crashes during the recovery.
  void examine(const std::vector<Moment>& moments, std::size_t all_up_to, std::size_t samples, std::uint64_t every) {
    for (const Moment& moment : moments) {
      ++counts.moments;
      promises_ = &moment.promises;
      CrashStates(moment.disk).visit(all_up_to, samples, random_, [&](const fakes::TestDisk& disk) {
        if (is_new(disk)) {
          examine_state(disk, counts.states % every == 0);
        }
      });
      // The page cache survives a killed process. The next process must make that data durable before using it.
      examine_state(moment.disk, counts.moments % 8 == 0);
      if (violations.size() >= kViolations) {
        return;
      }
    }
  }

  Counts counts;
  std::vector<std::string> violations;

 private:
  struct Outcome {
    Groups groups;
    bool uncertain = false;
  };

  [[nodiscard]] bool is_new(const fakes::TestDisk& disk) {
    Hasher hasher;
    hasher.add(hash_of(disk));
    for (const auto& [group, promise] : *promises_) {
      hasher.add(promise.confirmed);
    }
    return seen_.insert(hasher.value()).second;
  }

  void examine_state(const fakes::TestDisk& disk, bool with_crashes_of_recovery) {
    ++counts.states;
    std::vector<fakes::TestDisk> steps;
    fakes::TestDisk after;
    const std::optional<Outcome> first = recover(disk, with_crashes_of_recovery ? &steps : nullptr, &after);
    if (!first.has_value() || !keeps_promises(first->groups)) {
      return;
    }
    const bool was_synced = CrashStates(disk).size() == 0;
    for (const fakes::TestDisk& step : steps) {
      CrashStates(step).visit(kFewUpTo, 16, random_, [&](const fakes::TestDisk& crashed) {
        ++counts.in_recovery;
        const std::optional<Outcome> second = recover(crashed, nullptr, nullptr);
        if (second.has_value() && was_synced && second->groups != first->groups) {
          violate("a recovery after a crash in the middle of one gives something else", crashed);
        } else if (second.has_value()) {
          (void)keeps_promises(second->groups);
        }
      });
    }
    if (with_crashes_of_recovery) {
      go_on(disk, first->groups);
    }
    // The node uses the recovered data, so no later crash may remove it.
    CrashStates(after).visit(kFewUpTo, 8, random_, [&](const fakes::TestDisk& crashed) {
      const std::optional<Outcome> second = recover(crashed, nullptr, nullptr);
      if (second.has_value() && (second->groups != first->groups || second->uncertain != first->uncertain)) {
        violate("a second recovery gives something else than the first had reported", crashed);
      }
    });
  }

  std::optional<Outcome> recover(const fakes::TestDisk& disk, std::vector<fakes::TestDisk>* steps,
                                 fakes::TestDisk* after) {
    LogNode node(options_);
    node.disk = disk;
    if (steps != nullptr) {
      node.on_step = [&node, steps] { steps->push_back(node.disk); };
    }
    const Status opened = node.open();
    if (!opened.has_value()) {
      violate("the log does not open: " + opened.error().text, disk);
      return std::nullopt;
    }
    counts.torn += node.recovery.torn_bytes != 0 ? 1 : 0;
    counts.uncertain += node.recovery.uncertain_tail ? 1 : 0;
    Outcome outcome{.uncertain = node.recovery.uncertain_tail};
    for (const RecoveredGroup& group : node.recovery.groups) {
      outcome.groups[group.group] = GroupModel::of(group);
    }
    node.kill();
    if (after != nullptr) {
      *after = node.disk;
    }
    return outcome;
  }

  /// The next incarnation of the node fills more than a segment. A crash at its end must lose nothing of it.
  void go_on(const fakes::TestDisk& disk, Groups expected) {
    constexpr std::uint64_t kNewGroup = 99;
    LogNode node(options_);
    node.disk = disk;
    if (!node.open().has_value()) {
      violate("the log does not open once more", disk);
      return;
    }
    for (std::uint64_t i = 1; i <= 12; ++i) {
      const LogOp op = put_op(i, 1, std::string(900, static_cast<char>('A' + i)));
      expected[GroupId(kNewGroup)].apply(op);
      node.append(kNewGroup, {op});
      node.settle();
    }
    node.kill();
    CrashStates(node.disk).visit(kFewUpTo, 4, random_, [&](const fakes::TestDisk& crashed) {
      const std::optional<Outcome> later = recover(crashed, nullptr, nullptr);
      if (later.has_value() && later->groups != expected) {
        violate("a later incarnation's confirmed writes are not there", crashed);
      }
    });
  }

  bool keeps_promises(const Groups& found) {
    for (const auto& [id, promise] : *promises_) {
      const std::vector<GroupModel>& states = histories_.at(id).states;
      const auto group = found.find(id);
      const GroupModel model = group == found.end() ? GroupModel{} : group->second;
      const auto first = states.begin() + static_cast<std::ptrdiff_t>(promise.confirmed);
      const auto last = states.begin() + static_cast<std::ptrdiff_t>(promise.appended) + 1;
      if (std::find(first, last, model) == last) {
        violations.push_back("group " + std::to_string(id.value()) + " holds " + model.text() + "\nconfirmed was " +
                             first->text() + "\nappended was " + std::prev(last)->text());
        return false;
      }
    }
    return true;
  }

  void violate(const std::string& what, const fakes::TestDisk& disk) {
    std::string names;
    for (const auto& [path, content] : disk.files) {
      names += " " + path + ":" + std::to_string(content.current().size());
    }
    violations.push_back(what + "\nfiles:" + names);
  }

  const LogOptions options_;
  const std::map<GroupId, LogNode::History>& histories_;
  std::mt19937_64 random_;
  std::unordered_set<std::uint64_t> seen_;
  const Promises* promises_ = nullptr;
};

/// A running log whose disk is saved at every moment.
class Workload {
 public:
  explicit Workload(const LogOptions& options) : node_(options) {}

  /// Starts the first incarnation. False if the log did not open.
  bool start() {
    node_.on_step = [this] { keep_moment(); };
    return start_incarnation();
  }
  /// Saves only the last moment.
  bool start_unobserved() { return start_incarnation(); }
  void append(std::uint64_t group, std::vector<LogOp> ops) { node_.append(group, std::move(ops)); }
  /// Completes at most `completions` calls of the disk.
  void run(int completions) {
    node_.loop.end_iteration();
    for (int i = 0; i < completions && node_.files->complete_one(); ++i) {
      node_.loop.end_iteration();
    }
  }
  void settle() { node_.settle(); }
  void be_quiet() {
    node_.loop.pass(std::chrono::milliseconds(500));
    settle();
  }
  /// Kills the process, and starts another on the same disk.
  bool restart() {
    node_.kill();
    return start_incarnation();
  }
  /// Kills the process. Its disk is the last moment.
  void end() {
    node_.kill();
    keep_moment();
  }
  [[nodiscard]] LogNode& node() { return node_; }
  [[nodiscard]] const std::vector<Moment>& moments() const { return moments_; }

 private:
  bool start_incarnation() {
    if (!node_.open().has_value()) {
      return false;
    }
    keep_moment();
    return true;
  }
  void keep_moment() {
    Promises promises;
    for (const auto& [id, history] : node_.histories) {
      Promise& promise = promises[id];
      promise.appended = history.states.size() - 1;
      while (promise.confirmed + 1 < history.write_seqs.size() &&
             history.write_seqs[promise.confirmed + 1] <= history.confirmed) {
        ++promise.confirmed;
      }
    }
    moments_.push_back({node_.disk, std::move(promises)});
  }

  LogNode node_;
  std::vector<Moment> moments_;
};

LogOptions tiny_log() {
  return {.segment_bytes = 8U << 10, .spare_segments = 1, .cache_bytes = 1U << 10, .rewrite_from_segments = 3};
}

/// Exercises every feature of the log in a few writes: batches of several groups, a new segment, moved records of an
/// idle group, recycled segments, marks, restarts. False if an incarnation did not start. Ends early if the log has
/// failed.
bool live_a_small_incarnation(Workload& log) {
  log.append(2, {state_op("idle"), cell_op("k", "v")});
  log.append(3, {reset_op(9, 2, 1, "members"), put_op(10, 2, "idle")});
  std::uint64_t index = 0;
  std::uint64_t term = 1;
  for (int i = 0; i < 90 && !log.node().failure.has_value(); ++i) {
    for (int more = i % 4; more >= 0; --more) {
      log.append(1, {put_op(++index, term, std::string(90 + 150 * (i % 5), static_cast<char>('a' + i % 26)))});
    }
    if (i % 5 == 1) {
      log.append(2, {cell_op("k", std::to_string(i))});
    }
    if (i % 6 == 3) {
      log.append(1, {discard_op(index - 2, term, "members " + std::to_string(i))});
    }
    if (i % 9 == 7) {
      ++term;
      log.append(1, {state_op("term " + std::to_string(term)), truncate_op(index), put_op(index, term, "other")});
    }
    log.run(i % 4);
    if (i % 8 == 5) {
      log.settle();
    }
    if (i == 40) {
      log.be_quiet();
      if (log.node().failure.has_value() || !log.restart()) {
        return log.node().failure.has_value();
      }
    }
  }
  log.append(1, {reset_op(100, ++term, 2, "after a snapshot"), put_op(101, term, std::string(700, 'z'))});
  log.settle();
  log.be_quiet();
  return true;
}

void report(const char* what, const Checker& checker) {
  const Counts& counts = checker.counts;
  std::printf("%s: %llu moments, %llu crash states (%llu torn, %llu uncertain), %llu in a recovery\n", what,
              static_cast<unsigned long long>(counts.moments), static_cast<unsigned long long>(counts.states),
              static_cast<unsigned long long>(counts.torn), static_cast<unsigned long long>(counts.uncertain),
              static_cast<unsigned long long>(counts.in_recovery));
  for (const std::string& violation : checker.violations) {
    ADD_FAILURE() << violation;
  }
}

TEST(LogCrashStates, EveryCrashStateOfAShortRunRecovers) {  // C-01 C-05 C-10, F-D1 F-D2 F-D3, I-51 I-52 I-53
  Workload log(tiny_log());
  ASSERT_TRUE(log.start());
  ASSERT_TRUE(live_a_small_incarnation(log));
  ASSERT_GT(log.node().log->stats().recycled_segments, 0U);
  ASSERT_GT(log.node().log->stats().rewritten_bytes, 0U);
  Checker checker(tiny_log(), log.node().histories, 1);
  checker.examine(log.moments(), kAllUpTo, 1U << kAllUpTo, 193);
  report("a short run", checker);
  EXPECT_GT(checker.counts.states, 2000U);
  EXPECT_GT(checker.counts.torn, 500U);
  EXPECT_GT(checker.counts.in_recovery, 1000U);
}

/// The entries of an idle group are moved in several frames, with a crash at every moment between them.
TEST(LogCrashStates, CrashesWhileAGroupIsMovedLoseNothing) {
  Workload log(tiny_log());
  ASSERT_TRUE(log.start());
  log.append(2, {state_op("idle"), reset_op(9, 2, 1, "members")});
  for (std::uint64_t index = 10; index < 14; ++index) {
    log.append(2, {put_op(index, 2, std::string(200, static_cast<char>('a' + index)))});
  }
  for (std::uint64_t index = 1; index < 60; ++index) {
    log.append(1, {put_op(index, 1, std::string(300, 'x')), discard_op(index - 1, 1, "members")});
    log.run(2);
  }
  log.settle();
  ASSERT_GT(log.node().log->stats().recycled_segments, 0U);
  ASSERT_GT(log.node().log->stats().rewritten_bytes, 800U);
  Checker checker(tiny_log(), log.node().histories, 1);
  checker.examine(log.moments(), 6, 24, 97);
  report("a moved group", checker);
  EXPECT_GT(checker.counts.states, 300U);
}

TEST(LogCrashStates, SampledCrashStatesOfLongerRunsRecover) {  // F-D1 F-D2 F-D3, F-P4, I-51 I-52
  for (std::uint64_t seed = 1; seed <= 6 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random(seed);
    LogOptions options = tiny_log();
    options.segment_bytes = (8U << 10) << (seed % 3);
    Workload log(options);
    ASSERT_TRUE(log.start());
    RandomReplica busy(log.node(), 1, seed);
    RandomReplica idle(log.node(), 2, seed + 100);
    for (int i = 0; i < 150; ++i) {
      (random() % 8 != 0 ? busy : idle).append_something();
      if (random() % 3 != 0) {
        log.run(static_cast<int>(random() % 3));
      }
      if (random() % 40 == 0) {
        log.be_quiet();
        ASSERT_TRUE(log.restart());
      }
    }
    Checker checker(options, log.node().histories, seed);
    checker.examine(log.moments(), 3, 6, 97);
    report("a longer run", checker);
    EXPECT_GT(checker.counts.states, 300U);
  }
}

/// The number of violations that the same test finds when the disk's syncs do nothing.
std::size_t violations_with_a_liar(bool names, bool writes) {
  Workload log(tiny_log());
  log.node().lies_about_names = names;
  log.node().lies_about_writes = writes;
  if (!log.start() || !live_a_small_incarnation(log)) {
    return 0;
  }
  Checker checker(tiny_log(), log.node().histories, 1);
  checker.examine(log.moments(), 4, 16, 1000);
  return checker.violations.size();
}

TEST(LogCrashStates, ADiskWhoseSyncsDoNothingIsFound) {  // proves that the test can fail
  EXPECT_GT(violations_with_a_liar(true, false), 0U) << "syncs of directories did nothing";
  EXPECT_GT(violations_with_a_liar(false, true), 0U) << "syncs of files did nothing";
}

/// The outcome of an incarnation in which one call failed.
enum class AfterFailure : std::uint8_t { not_reached, did_not_open, stopped, went_on };

AfterFailure fail_one_call(const fakes::TestFailure& failure) {
  Workload log(tiny_log());
  LogNode& node = log.node();
  node.failure_to_come = failure;
  const bool opened = log.start_unobserved() && live_a_small_incarnation(log);
  const bool reached = node.saw_failure();
  const std::uint64_t writes = node.files == nullptr ? 0 : node.files->begun_writes;
  if (node.failure.has_value()) {
    EXPECT_EQ(node.failure->code, failure.code);
    EXPECT_EQ(node.confirmations, node.confirmations_at_failure) << "confirmed after a failed write";
    EXPECT_EQ(writes, node.writes_at_failure) << "a write was begun after one had failed";
  }
  node.failure_to_come = {};
  log.end();
  Checker checker(tiny_log(), node.histories, failure.at);
  checker.examine({log.moments().back()}, 6, 12, 50);
  for (const std::string& violation : checker.violations) {
    ADD_FAILURE() << violation;
  }
  if (!reached) {
    return AfterFailure::not_reached;
  }
  if (!opened) {
    return AfterFailure::did_not_open;
  }
  if (node.failure.has_value()) {
    return AfterFailure::stopped;
  }
  return AfterFailure::went_on;
}

void fail_each_call(ErrorCode code, bool only_allocations, std::map<AfterFailure, int>& outcomes) {
  for (std::uint64_t at = 1; !::testing::Test::HasFailure(); ++at) {
    SCOPED_TRACE("call " + std::to_string(at));
    const AfterFailure outcome = fail_one_call({.at = at, .code = code, .only_allocations = only_allocations});
    if (outcome == AfterFailure::not_reached) {
      break;
    }
    ++outcomes[outcome];
  }
  std::printf("a failed call: %d refused to open, %d stopped, %d went on\n", outcomes[AfterFailure::did_not_open],
              outcomes[AfterFailure::stopped], outcomes[AfterFailure::went_on]);
}

TEST(LogCrashStates, AnErrorOfAnyCallStopsAtOnceAndLosesNothing) {  // C-04, F-D4 F-D5
  std::map<AfterFailure, int> outcomes;
  fail_each_call(ErrorCode::io, false, outcomes);
  EXPECT_GT(outcomes[AfterFailure::did_not_open], 10);
  EXPECT_GT(outcomes[AfterFailure::stopped], 50);
}

TEST(LogCrashStates, AFullDiskAtAnyAllocationLosesNothing) {  // C-09, F-D9
  std::map<AfterFailure, int> outcomes;
  fail_each_call(ErrorCode::no_space, true, outcomes);
  EXPECT_GT(outcomes[AfterFailure::did_not_open], 2);
  EXPECT_GT(outcomes[AfterFailure::stopped] + outcomes[AfterFailure::went_on], 2);
}

}  // namespace
}  // namespace quorate::wal
