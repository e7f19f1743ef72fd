#include "quorate/simulate.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <ctime>
#include <deque>
#include <fstream>
#include <map>
#include <random>
#include <sstream>
#include <unordered_map>

#include <gtest/gtest.h>
#include <sys/random.h>
#include <unistd.h>

#include "library/sim/history.h"
#include "library/sim/search.h"
#include "library/sim/second_process.h"

#if defined(__SANITIZE_THREAD__)  // GCC
#define QUORATE_THREAD_SANITIZER
#elif defined(__has_feature)  // Clang
#if __has_feature(thread_sanitizer)
#define QUORATE_THREAD_SANITIZER
#endif
#endif

namespace quorate::v1 {
namespace {

std::string digit(Random& random) { return std::to_string(random.between(1, 9)); }

template <class M>
SimulateOptions<M> runs(std::uint32_t count) {
  SimulateOptions<M> options;
  options.runs = count;
  return options;
}

#define EXPECT_HAS(text, part) EXPECT_PRED_FORMAT2(testing::IsSubstring, part, text)

/// Its replies are right. But it keeps the value of `extra` in its state.
struct Sum {
  explicit Sum(std::function<long()> source = [] { return 0L; }) : extra(std::move(source)) {}
  std::string apply(Step, std::string_view command) {
    hidden = extra();
    return std::to_string(value += std::stol(std::string(command)));
  }
  void save(std::ostream& out) const { out << value << ' ' << hidden; }
  void load(std::istream& in) { in >> value >> hidden; }

  std::function<long()> extra;
  long value = 0;
  long hidden = 0;
};

TEST(Simulate, FindsWhatDiffersBetweenProcessesAndRepeatsIt) {
  using std::chrono::steady_clock;
  const std::map<std::string, std::function<long()>> sources = {
      {"a clock in hours", [] { return steady_clock::now().time_since_epoch() / std::chrono::hours(1); }},
      {"a date", [] { return std::time(nullptr) / 86'400; }},
      {"a deadline", [] { return std::time(nullptr) > 1'700'000'000 ? 1 : 0; }},
      {"a process id", [] { return getpid(); }},
      {"a host name",
       [] {
         char name[64] = {};
         gethostname(name, sizeof name);
         return static_cast<long>(std::hash<std::string_view>()(name));
       }},
      {"rand", [] { return std::rand() % 50 == 0 ? 1 : 0; }},
      {"random_device", [] { return std::random_device()() % 50 == 0 ? 1 : 0; }},
      {"getrandom", [] {
         long bytes = 0;
         return getrandom(&bytes, 1, 0) + bytes;
       }}};
  for (const auto& [name, source] : sources) {
    const std::string failure = simulate<Sum>(digit, {}, source);
    EXPECT_HAS(failure, "may depend only on the old state, the command and the Step") << name;
    EXPECT_EQ(simulate<Sum>(digit, {}, source), failure) << name;
  }
}

TEST(Simulate, FindsAnAddress) {
  struct OnHeap : Sum {
    OnHeap() : Sum([this] { return reinterpret_cast<long>(this); }) {}
  };
  EXPECT_HAS(simulate<OnHeap>(digit), "has the state");
  EXPECT_HAS(simulate<Sum>(digit, {}, [] { return reinterpret_cast<long>(__builtin_frame_address(0)); }),
             "has the state");
}

TEST(Simulate, BlamesAWrongReplicaDigestOnTheStateMachine) {
  struct HashesItsAddress : Sum {
    std::uint64_t replica_digest() const { return reinterpret_cast<std::uintptr_t>(this); }
  };
  EXPECT_HAS(simulate<HashesItsAddress>(digit), "Equal states must have the same replica_digest()");
}

TEST(Simulate, LeavesTheRestOfTheProgramAlone) {
  const auto real = std::pair(getpid(), std::time(nullptr));
  std::srand(7);
  const int first = std::rand();
  std::srand(7);
  const auto workload = [real](Random& random) {
    EXPECT_EQ(getpid(), real.first);
    EXPECT_NEAR(static_cast<double>(std::time(nullptr)), static_cast<double>(real.second), 86'400);
    return digit(random);
  };
  EXPECT_EQ(simulate<Sum>(workload, runs<Sum>(1), [] { return std::srand(1), std::rand(); }), "");
  EXPECT_EQ(std::rand(), first);
}

TEST(Simulate, FindsAFieldThatIsNotLoaded) {
  struct Forgetful : Sum {
    Forgetful() : Sum([] { return 7; }) {}
    void load(std::istream& in) { in >> value; }
  };
  const std::string failure = simulate<Forgetful>(digit);
  EXPECT_HAS(failure, "Seed 1 breaks a rule: A state machine that has loaded a saved state must behave like");
  EXPECT_HAS(failure, " 7\", but a new state machine (which has loaded the state of index 1) has the state \"");
  EXPECT_HAS(failure, "Usual causes: save() or load() leaves out a field");
  EXPECT_EQ(failure.find("LB-"), std::string::npos);
  EXPECT_HAS(failure, "set SimulateOptions::seed to 1");
}

template <class Field>
struct Unsaved : Sum {
  std::string apply(Step step, std::string_view command) {
    field.insert(field.end(), {static_cast<int>(step.index), 0});
    return Sum::apply(step, command);
  }
  Field field;
};

TEST(Simulate, FindsAFieldThatIsNotSavedAndThatNothingShows) {
  using Map = Unsaved<std::map<int, int>>;
  EXPECT_HAS(simulate<Map>(digit), "is not saved");
  EXPECT_HAS(simulate<Unsaved<std::vector<int>>>(digit), "is not saved");
  SimulateOptions<Map> options = runs<Map>(1);
  options.has_unsaved_fields = true;
  EXPECT_EQ(simulate<Map>(digit, options), "");
}

/// The containers move their pointers and change their capacities, without any field being unsaved.
struct Containers {
  std::string apply(Step, std::string_view command) {
    queue.emplace_back(command);
    while (queue.size() > 70) {
      ++counts[queue.front()];
      queue.pop_front();
    }
    return queue.front();
  }
  void save(std::ostream& out) const {
    out << queue.size();
    for (const std::string& one : queue) {
      out << ' ' << one;
    }
    for (const auto& [key, count] : counts) {
      out << ' ' << key << ' ' << count;
    }
  }
  void load(std::istream& in) {
    std::size_t size = 0;
    for (in >> size; size > 0; --size) {
      in >> queue.emplace_back();
    }
    for (std::string key; in >> key;) {
      in >> counts[key];
    }
  }
  std::deque<std::string> queue;
  std::unordered_map<std::string, int> counts;
};

TEST(Simulate, ExplainsUnorderedContainersAndAcceptsSortedOnes) {
  EXPECT_HAS(simulate<Containers>(digit), "sort an unordered container");
  struct Sorted : Containers {
    void save(std::ostream& out) const {
      Containers{queue, {}}.save(out);
      for (const auto& [key, count] : std::map(counts.begin(), counts.end())) {
        out << ' ' << key << ' ' << count;
      }
    }
  };
  EXPECT_EQ(simulate<Sorted>(digit, runs<Sorted>(3)), "");
}

/// Each command takes a lock, except that "9" frees the first expired one, in the order of `Map`.
template <class Map>
struct Leases {
  explicit Leases(std::chrono::seconds lease) : lease_s(lease.count()) {}
  std::string apply(Step step, std::string_view command) {
    const long now_s = step.time.time_since_epoch() / std::chrono::seconds(1);
    if (command != "9") {
      return deadlines.emplace(command, now_s + lease_s).second ? "taken" : "busy";
    }
    const auto expired = std::ranges::find_if(deadlines, [now_s](const auto& lock) { return lock.second < now_s; });
    return expired == deadlines.end() ? "" : deadlines.extract(expired).key();
  }
  void save(std::ostream& out) const {
    for (const auto& [name, deadline] : std::map(deadlines.begin(), deadlines.end())) {
      out << name << ' ' << deadline << ' ';
    }
  }
  void load(std::istream& in) {
    for (std::string name; in >> name;) {
      in >> deadlines[name];
    }
  }
  long lease_s;
  Map deadlines;
};

TEST(Simulate, FindsABugThatNeedsALongLeaseToExpire) {
  using namespace std::chrono_literals;
  for (const std::chrono::seconds lease : {30s, 3'600s, 86'400s}) {
    const std::string failure = simulate<Leases<std::unordered_map<std::string, long>>>(digit, {}, lease);
    EXPECT_HAS(failure, "must behave like the one that saved it") << lease.count();
    EXPECT_HAS(failure, " later)");
  }
}

TEST(Simulate, ReportsTheTimeThatItHasCovered) {
  using Ordered = Leases<std::map<std::string, long>>;
  Coverage coverage;
  SimulateOptions<Ordered> options = runs<Ordered>(3);
  options.on_coverage = [&coverage](const Coverage& reported) { coverage = reported; };
  EXPECT_EQ(simulate<Ordered>(digit, options, std::chrono::seconds(30)), "");
  EXPECT_EQ(coverage.runs, 3U);
  EXPECT_GT(coverage.longest_run, std::chrono::hours(48));
  EXPECT_GT(coverage.time, coverage.longest_run);
  EXPECT_HAS(coverage.description, " days, the longest ");
  options.max_idle_time = {};
  EXPECT_EQ(simulate<Ordered>(digit, options, std::chrono::seconds(30)), "");
  EXPECT_LT(coverage.longest_run, std::chrono::minutes(5));
}

TEST(Simulate, FindsAFrozenStateThatChanges) {
  struct Lazy : Sum {
    std::function<void(std::ostream&)> freeze() const {
      return [this](std::ostream& out) { save(out); };
    }
  };
  EXPECT_HAS(simulate<Lazy>(digit), "The function that freeze() returns");
}

TEST(Simulate, AsksTheInvariantAndTheModelAndCatchesExceptions) {
  SimulateOptions<Sum> options;
  options.invariant = [](const Sum& sum) { return sum.value < 100 ? "" : "too much"; };
  EXPECT_HAS(simulate<Sum>(digit, options), "the invariant does not hold: too much");
  options = {};
  options.model = [sum = 0](Step, std::string_view command) mutable {
    return std::to_string(sum += command == "9" ? 0 : command[0] - '0');
  };
  EXPECT_HAS(simulate<Sum>(digit, options), "command \"9\": the state machine replies");
  EXPECT_HAS(simulate<Sum>([](Random&) { return "x"; }), "command \"x\": apply() of n");
}

struct OnDisk {
  explicit OnDisk(const Path& directory) : file(directory / "sum") { std::ifstream(file) >> index >> value; }
  std::string apply(Step, std::string_view) { return ++value, ""; }
  void commit(std::uint64_t at) { std::ofstream(file) << (index = at) << ' ' << value; }
  std::uint64_t committed() const { return index; }
  void copy_to(const Path& directory) const { std::ofstream(directory / "sum") << index << ' ' << value; }
  std::string digest() const { return std::to_string(value); }

  Path file;
  std::uint64_t index = 0;
  long value = 0;
};

TEST(Simulate, BlamesACommitThatWritesNothingOnTheStateMachine) {
  struct Idle : OnDisk {
    using OnDisk::OnDisk;
    void commit(std::uint64_t at) { index = at; }
  };
  EXPECT_HAS(simulate<Idle>(digit), "committed() of n2 after a crash returns 0 instead of");
}

TEST(Simulate, FindsAMachineOnDiskThatWritesBeforeItsCommit) {
  struct Hasty : OnDisk {
    using OnDisk::OnDisk;
    std::string apply(Step, std::string_view) {
      ++value;
      commit(index);
      return "";
    }
  };
  const std::string failure = simulate<Hasty>(digit);
  EXPECT_HAS(failure, "exactly the state of the last commit()");
  EXPECT_HAS(failure, "n2 after a crash");
}

TEST(Simulate, FindsAFrozenViewThatALaterCommitChanges) {
  struct Overwriting : OnDisk {
    explicit Overwriting(const Path& directory) : OnDisk(directory) { commit(index); }
    void commit(std::uint64_t at) { std::ofstream(file) << (index = at) << ' ' << value << std::string(40, ' '); }
    FrozenView freeze() const { return {{{file, 40}}}; }
  };
  EXPECT_HAS(simulate<Overwriting>(digit), "must keep the state of its commit until it is released");
}

struct Negating : Sum {
  static constexpr std::uint32_t version = 2;
  explicit Negating(bool waits) : waits_for_version(waits) {}
  std::string apply(Step step, std::string_view command) {
    value *= step.version >= 2 || !waits_for_version ? -1 : 1;
    return Sum::apply(step, command);
  }
  bool waits_for_version;
};

TEST(Simulate, FindsAnUpgradeThatDoesNotWaitForTheVersion) {
  struct Old : Sum {
    explicit Old(bool) {}
  };
  EXPECT_HAS((simulate_upgrade<Old, Negating>(digit, {}, false)), "until Step::version increases");
  EXPECT_EQ((simulate_upgrade<Old, Negating>(digit, runs<Negating>(2), true)), "");
}

/// The commands that a message lists, separated by spaces.
std::string listed_commands(const std::string& failure) {
  std::string commands;
  std::istringstream lines(failure);
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("  index ")) {
      commands += (commands.empty() ? "" : " ") + line.substr(line.find('"') + 1, 1);
    }
  }
  return commands;
}

TEST(Simulate, ShrinksAFailureToTheCommandsThatCauseIt) {
  struct Lock : Sum {
    std::string apply(Step, std::string_view command) { return std::to_string(value += command[0] == "975"[value]); }
  };
  SimulateOptions<Lock> options;
  options.invariant = [](const Lock& lock) { return lock.value == 3 ? "it is open" : ""; };
  EXPECT_EQ(listed_commands(simulate<Lock>(digit, options)), "9 7 5");
}

TEST(Simulate, FindsAReadThatChangesTheState) {
  struct Counting : Sum {
    void save(std::ostream& out) const { out << value << ' ' << reads; }
    void load(std::istream& in) { in >> value >> reads; }
    mutable long reads = 0;
  };
  SimulateOptions<Counting> options = runs<Counting>(2);
  options.read = [](const Counting& state, Random& random) {
    return std::to_string(state.value + random.between(0, 9));
  };
  EXPECT_EQ(simulate<Counting>(digit, options), "");
  options.read = [](const Counting& state, Random&) { return ++state.reads, ""; };
  const std::string failure = simulate<Counting>(digit, options);
  EXPECT_HAS(failure, "A read must not change the state");
  EXPECT_EQ(listed_commands(failure).size(), 1);
}

TEST(Simulate, FindsAReadThatChangesOnlyLaterReplies) {
  struct Marking : Sum {
    std::string apply(Step, std::string_view command) { return command == "9" && was_read ? "seen" : ""; }
    mutable bool was_read = false;
  };
  SimulateOptions<Marking> options;
  options.read = [](const Marking& state, Random&) { return state.was_read = true, ""; };
  EXPECT_HAS(simulate<Marking>(digit, options), "A read must not change the state");
}

/// Saves its number with six digits. No reply shows the others.
template <class Holder>
struct Rounding {
  std::string apply(Step, std::string_view command) { return ratio[0] = 1.0 / (command[0] - '0'), ""; }
  void save(std::ostream& out) const { out << std::to_string(ratio[0]); }
  void load(std::istream& in) { in >> ratio[0]; }
  Holder ratio = {0.0};
};

TEST(Simulate, FindsADoubleThatIsSavedWithSixDigits) {
  EXPECT_HAS(simulate<Rounding<double[1]>>(digit), "the double at byte 0 of the state machine is 0.");
  using OnHeap = Rounding<std::vector<double>>;
  SimulateOptions<OnHeap> options;
  options.read = [](const OnHeap& state, Random&) { return std::to_string(state.ratio[0] * 1e9); };
  EXPECT_HAS(simulate<OnHeap>(digit, options), "A read must return the same result");
}

TEST(Simulate, FindsALoadThatShowsOnlyManyCommandsLater) {
  struct Delayed : Sum {
    std::string apply(Step, std::string_view) { return fuse > 0 && --fuse == 0 ? "wrong" : ""; }
    void load(std::istream&) { fuse = 40; }
    int fuse = 0;
  };
  const std::string failure = simulate<Delayed>(digit, runs<Delayed>(1));
  EXPECT_HAS(failure, "must behave like the one that saved it");
  EXPECT_HAS(failure, "(21 earlier commands)");
}

TEST(Simulate, TellsTheStateMachinesOfOneMemberApart) {
  EXPECT_EQ(library::simulated::contrast("n2", "1", " replies ", "n2", "81"),
            "n2 replies \"1\", but later it replies \"81\"");
  struct Opener : OnDisk {  // no replay applies a command in a directory that was opened before
    explicit Opener(const Path& directory) : OnDisk(directory), is_reopened(exists(directory / "seen")) {
      std::ofstream(directory / "seen").flush();
    }
    std::string apply(Step, std::string_view) { return is_reopened ? "again" : ""; }
    bool is_reopened;
  };
  EXPECT_HAS(simulate<Opener>(digit), "'s state machine number ");
}

TEST(SimulateDeathTest, ACrashPrintsItsSeedAndReachesThePreviousHandler) {
  SimulateOptions<Sum> options;
  options.seed = 17;
  const auto crash = [&](void (*how)()) { return simulate<Sum>(digit, options, [how] { return how(), 0; }); };
  const char* const report = "crashed in apply\\(\\).\nTo repeat it, set SimulateOptions::seed to 17";
  EXPECT_DEATH(crash([] { std::abort(); }), report);
#ifndef QUORATE_THREAD_SANITIZER  // there, the process dies of the overflow without any handler
  static void (*volatile recurse)() = [] {
    const volatile int after_the_call = 0;
    recurse();
    static_cast<void>(after_the_call + 1);
  };
  EXPECT_DEATH(crash(recurse), report);
#endif
  EXPECT_EXIT((std::signal(SIGSEGV, [](int) { _exit(42); }), crash([] { std::raise(SIGSEGV); })),
              testing::ExitedWithCode(42), report);
}

TEST(Simulate, RestoresTheSignalHandlers) {
  const auto handler = [] {
    struct sigaction action{};
    sigaction(SIGSEGV, nullptr, &action);
    return action.sa_handler;
  };
  const auto before = handler();
  EXPECT_EQ(simulate<Sum>(digit, runs<Sum>(1)), "");
  EXPECT_EQ(handler(), before);
}

/// A second process would otherwise repeat all earlier tests of this program.
void narrow_second_process() { ::setenv("GTEST_FILTER", "Simulate.*WithinAProcess:Simulate.*SecondProcess*", 0); }

const long g_seed = std::random_device()();

TEST(Simulate, FindsWhatIsConstantWithinAProcess) {
  narrow_second_process();
  SimulateOptions<Sum> options = runs<Sum>(1);
  EXPECT_EQ(simulate<Sum>(digit, options, [] { return g_seed; }), "");
  options.separate_processes = true;
  EXPECT_EQ(simulate<Sum>(digit, options), "");
  const std::function<long()> sources[] = {[] { return g_seed; },
                                           [] {
                                             static const long seed = std::random_device()();
                                             return seed;
                                           }};
  for (const auto& source : sources) {
    const std::string failure = simulate<Sum>(digit, options, source);
    EXPECT_HAS(failure, "must behave the same in every process");
    EXPECT_EQ(listed_commands(failure).size(), 1);
  }
}

TEST(Simulate, SaysThatTheSecondProcessDoesNotReachTheCall) {
  struct Unreached : Sum {};
  narrow_second_process();
  if (library::simulated::SecondProcess::call_to_serve()) {
    _exit(0);
  }
  SimulateOptions<Unreached> options;
  options.separate_processes = true;
  EXPECT_HAS(simulate<Unreached>(digit, options), "a second start of the program must reach the same call");
}

TEST(Simulate, TheLibraryPassesAndTheHardCasesHappen) {
  constexpr std::uint64_t kRuns = 45;
  std::map<std::string_view, std::uint64_t> counts;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    const char* protocol = "multipaxos";
    if (seed % 3 == 0) {
      protocol = "raft";
    } else if (seed % 3 == 1) {
      protocol = "zab";
    }
    const sim::RunResult result = library::simulated::run_builtin_state_machine(seed, protocol, {});
    ASSERT_EQ(result.violation, "") << "quorate sim run --service library --protocol " << protocol << " --seed "
                                    << seed;
    for (const auto& [name, count] : result.trace_points) {
      counts[name] += count;
    }
    if (seed <= 3) {
      EXPECT_EQ(library::simulated::run_builtin_state_machine(seed, protocol, {}).trace_hash, result.trace_hash);
    }
  }
  EXPECT_EQ(library::simulated::untested(kRuns, [&](std::string_view name) { return counts[name]; }),
            std::vector<std::string>());
}

}  // namespace
}  // namespace quorate::v1
