#include "quorate/simulate.h"

#include <chrono>
#include <cstdlib>
#include <ctime>
#include <deque>
#include <fstream>
#include <map>
#include <random>
#include <unordered_map>

#include <gtest/gtest.h>
#include <sys/random.h>
#include <unistd.h>

#include "library/sim/search.h"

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
    EXPECT_HAS(failure, "has the state") << name;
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
  EXPECT_HAS(failure, "seed 1, LB-2: index 1, command \"");
  EXPECT_HAS(failure, " 7\", but a new state machine (which has loaded the state of index 1) has the state \"");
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

TEST(Simulate, FindsAFrozenStateThatChanges) {
  struct Lazy : Sum {
    std::function<void(std::ostream&)> freeze() const {
      return [this](std::ostream& out) { save(out); };
    }
  };
  EXPECT_HAS(simulate<Lazy>(digit), "has the state");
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
  EXPECT_HAS(simulate<Sum>([](Random&) { return "x"; }), "index 1, command \"x\": apply() of n");
}

TEST(Simulate, FindsAMachineOnDiskThatWritesBeforeItsCommit) {
  struct Hasty {
    explicit Hasty(const Path& directory) : file(directory / "sum") { std::ifstream(file) >> index >> value; }
    std::string apply(Step, std::string_view) {
      ++value;
      commit(index);
      return "";
    }
    void commit(std::uint64_t at) { std::ofstream(file) << (index = at) << ' ' << value; }
    std::uint64_t committed() const { return index; }
    void copy_to(const Path& directory) const { std::ofstream(directory / "sum") << index << ' ' << value; }
    std::string digest() const { return std::to_string(value); }
    Path file;
    std::uint64_t index = 0;
    long value = 0;
  };
  EXPECT_HAS(simulate<Hasty>(digit), "which has opened its commit");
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
  EXPECT_HAS((simulate_upgrade<Old, Negating>(digit, {}, false)), " replies ");
  EXPECT_EQ((simulate_upgrade<Old, Negating>(digit, runs<Negating>(2), true)), "");
}

TEST(Simulate, TheLibraryPassesAndTheHardCasesHappen) {
  constexpr std::uint64_t kRuns = 45;
  std::map<std::string_view, std::uint64_t> counts;
  for (std::uint64_t seed = 1; seed <= kRuns; ++seed) {
    const char* const protocol = seed % 3 == 0 ? "raft" : seed % 3 == 1 ? "zab" : "multipaxos";
    const sim::RunResult result = library::simulated::run_builtin_state_machine(seed, protocol, {});
    ASSERT_EQ(result.violation, "") << "quorate sim --service library --protocol " << protocol << " --seed " << seed;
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
