#pragma once
/// Tests your state machine in simulated clusters with a single call. Link against `quorate::simulate`.
///
///     EXPECT_EQ(quorate::simulate<Counter>([](quorate::Random& r) { return std::to_string(r.between(1, 9)); }), "");
///
/// The simulator runs the real library code on the calling thread, in virtual time. Members crash, lose power, pause,
/// join and leave. Messages are lost, duplicated and reordered. Disks hang, fill up and lose data. Clients use sessions
/// to retry commands. Each run is fully determined by its seed, so every failure is reproducible.
///
/// In half of the runs, seconds to weeks of Step::time pass between some commands. So your leases and
/// timeouts expire with their real durations.
///
/// All members must return the same reply to each command and be in the same state afterward. States are compared using
/// `digest()` if it is defined, or the output of `save` otherwise. The state must also be unchanged by a `save` and
/// `load` round trip or by a restart, and a restored state machine must behave the same in the commands that follow.
///
/// - **Unordered containers** may iterate in a different order after `load`. Sort their elements in `save` or
///   `digest()`.
/// - **An on-disk state machine** should implement `digest()`; otherwise, only its replies are compared. It runs in
///   real temporary directories. A simulated crash leaves its files intact, so a missing `fsync` is not detected.
/// - **Clocks, process IDs, host names and random numbers** differ from member to member inside your state machine.
///   This affects `time`, `gettimeofday`, `clock_gettime` (and so `std::chrono`), `clock`, `getpid`, `gethostname`,
///   `uname`, `rand`, `random`, `getrandom` and `getentropy`. Avoid timed waits in state machine functions. The rest of
///   your program sees the real values.
/// - **An unsaved field** is detected when it affects a reply or the state. Without `digest()`, it is also detected if
///   `apply` modifies it frequently and `load` never does, or if it is a `double` that `save` rounds. This check
///   inspects only the object's own memory, in 8-byte units.
/// - **A crash** on the calling thread prints the seed to standard error. For this, `simulate` installs signal handlers
///   while it runs, and passes each signal on to the previous handler. It also sets the death callback of a sanitizer.
///
/// By default, all members run in one process and share its static variables; see SimulateOptions::separate_processes.
/// The simulator cannot detect dependencies on environment variables, the time zone or other files. It also tests only
/// the commands that your workload generates.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "quorate/options.h"
#include "quorate/state_machine.h"

namespace quorate::v1 {

/// The random number generator passed to a workload. Its output is determined by the seed.
class Random {
 public:
  /// The same seed always produces the same sequence.
  explicit Random(std::uint64_t seed) : state_(seed) {}

  /// Returns 64 random bits.
  std::uint64_t next();
  /// Returns a number between `low` and `high`, inclusive. `low` must not exceed `high`.
  std::int64_t between(std::int64_t low, std::int64_t high);
  /// Returns true with probability `parts` / `of`.
  bool chance(std::int64_t parts, std::int64_t of) { return between(1, of) <= parts; }

 private:
  std::uint64_t state_;
};

/// Generates the next command. To keep failures reproducible, a workload must be stateless and use `random` as its only
/// source of randomness.
using Workload = std::function<std::string(Random& random)>;

/// The extent of a simulation, without the commands that a simulated restore has discarded. See
/// Simulation::on_coverage.
struct Coverage {
  std::uint32_t runs = 0;                   ///< The number of runs, including a failed one.
  std::uint64_t commands = 0;               ///< The commands that one group of each run has applied, in total.
  std::chrono::milliseconds time{};         ///< The Step::time from each run's first command to its last, in total.
  std::chrono::milliseconds longest_run{};  ///< The same for the longest run. It should exceed your timers.
  std::string description{};                ///< The same as one line of text.
};

/// Options for `simulate` that do not depend on the state machine class.
struct Simulation {
  /// The seed for the first run. Each subsequent run uses the next seed.
  std::uint64_t seed = 1;
  /// The number of runs. Each run starts a new cluster and submits a few hundred commands. With a small state machine,
  /// the default takes about two seconds.
  std::uint32_t runs = 32;
  /// The consensus protocol. If unset, it is chosen based on the seed.
  std::optional<Protocol> protocol{};
  /// A reference model whose replies must match the state machine's. Each run gets its own copy, so capture the model's
  /// state by value.
  std::function<std::string(Step step, std::string_view command)> model{};
  /// Set to true if the state machine intentionally leaves some fields unsaved, such as a cache or a metrics counter.
  bool has_unsaved_fields = false;
  /// Receives one line for each fault, election, call and result. Useful for debugging a failing run.
  std::function<void(std::string_view line)> on_event{};
  /// The number of groups, from 1 to 16. Each has its own state machines and model, and gets its commands from the
  /// workload. With several, most runs create, move and delete groups during the faults, as a sharded service does.
  std::uint32_t groups = 1;
  /// The longest idle period that a run skips at once. It skips about twenty. Lower it if your `apply` loops over the
  /// time that has passed; with 0, a run covers only some seconds. Must be from 0 to 30 days.
  std::chrono::seconds max_idle_time = std::chrono::hours(30 * 24);
  /// Called once after the last run, with the number of commands and the time that the simulation has covered.
  std::function<void(const Coverage& coverage)> on_coverage{};
};

/// Options for simulating a state machine of class `M`.
template <class M>
struct SimulateOptions : Simulation {
  /// Called after each command. Returns a description of the violation, or an empty string if the invariant holds.
  std::function<std::string(const M& state_machine)> invariant{};
  /// Runs the queries that you pass to Group::read, and returns their results as text. Use `random` to choose their
  /// arguments. It is called between commands, on some members only. It must not change the state, and it must return
  /// the same text on all members.
  std::function<std::string(const M& state_machine, Random& random)> read{};
  /// Also applies the commands of each run in a second process, and compares the results. This finds values that are
  /// constant within a process, such as a random seed in a static variable or the address of a function. The program is
  /// started again with the same arguments and without output, and **runs from `main` up to this call a second time**.
  /// Earlier simulations return an empty string there. Calls with this option and the same class must always happen in
  /// the same order.
  bool separate_processes = false;
};

namespace detail {

// A state machine class, as seen by the simulator.
struct Subject {
  StateMachineType type;
  std::size_t object_bytes = 0;
  bool has_padding = true;
  std::function<std::string(const void* state_machine)> invariant{};
  std::function<std::string(const void* state_machine, Random& random)> read{};
  bool separate_processes = false;
};

template <class M, class... Arguments>
Subject subject(const SimulateOptions<M>& options, Arguments... arguments) {
  Subject made{state_machine_type<M>(std::move(arguments)...), sizeof(M), !std::has_unique_object_representations_v<M>};
  if (options.invariant) {
    made.invariant = [invariant = options.invariant](const void* state_machine) {
      return invariant(*static_cast<const M*>(state_machine));
    };
  }
  if (options.read) {
    made.read = [read = options.read](const void* state_machine, Random& random) {
      return read(*static_cast<const M*>(state_machine), random);
    };
  }
  made.separate_processes = options.separate_processes;
  return made;
}

// Members start on the first entry of `versions` and finish on the last.
std::string simulate(const std::vector<Subject>& versions, const Workload& workload, const Simulation& options);

}  // namespace detail

/// Runs state machines of class `M` on commands generated by `workload` while injecting faults. `arguments` are passed
/// to the constructor, as in Node::group. Returns an empty string on success. Otherwise, returns a description of the
/// first failure: the seed, the broken rule, what happened, the usual causes, and a short list of commands that cause
/// it. An exception thrown by the state machine counts as a failure. Multiple threads can run simulations concurrently.
template <class M, class... Arguments>
[[nodiscard]] std::string simulate(const Workload& workload, const SimulateOptions<M>& options = {},
                                   Arguments... arguments) {
  return detail::simulate({detail::subject<M>(options, std::move(arguments)...)}, workload, options);
}

/// Like `simulate`, but tests a rolling upgrade: members start with `Old` and are restarted one at a time with `New`.
/// Some runs hold the version for a while, and roll members back to `Old` meanwhile. Both classes must return the same
/// replies, and each must be able to load state saved by the other. States are compared only between instances of the
/// same class.
template <class Old, class New, class... Arguments>
[[nodiscard]] std::string simulate_upgrade(const Workload& workload, const SimulateOptions<New>& options = {},
                                           Arguments... arguments) {
  static_assert(detail::is_on_disk<Old> == detail::is_on_disk<New>,
                "both state machines must be in memory, or both on disk");
  return detail::simulate({detail::subject<Old>({}, arguments...), detail::subject<New>(options, arguments...)},
                          workload, options);
}

}  // namespace quorate::v1
