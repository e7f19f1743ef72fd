#pragma once
/// Tests your state machine in simulated clusters, with one call. Link `quorate::simulate`.
///
///     EXPECT_EQ(quorate::simulate<Counter>([](quorate::Random& r) { return std::to_string(r.between(1, 9)); }), "");
///
/// The real library runs on the calling thread, in virtual time. Members crash, lose power, pause, join and leave.
/// Messages are lost, duplicated and reordered. Disks hang, fill up and lose data. Clients retry commands in sessions.
/// A seed determines the whole run, so every failure is reproducible.
///
/// All members must give the same reply to each command, and have the same state after it. The state is the text of
/// `digest()`, or else what `save` writes. It must also be the same after `save` and `load`, and after a restart.
///
/// - **Unordered containers** are saved in another order after `load`. Sort their elements in `save`, or in `digest()`.
/// - **An on-disk state machine** needs `digest()`, or only its replies are compared. It gets real temporary
///   directories. A crash keeps its files as they are at that moment, so a missing `fsync` is not found.
/// - **Clocks, process ids and random numbers** differ between the members inside your state machine's functions:
///   `time`, `gettimeofday`, `clock_gettime` (and so `std::chrono`), `clock`, `getpid`, `rand`, `random`, `getrandom`
///   and `getentropy`. So do not wait with a timeout there. The rest of your program gets the real values.
/// - **A field that is not saved** is found when it changes a reply or the state. Without `digest()`, it is also found
///   if `apply` often changes it and `load` never does. This check inspects only the object itself, in units of 8
///   bytes.
///
/// It cannot detect dependencies on state that all members share in one process: the address of a function or a global,
/// the environment, the time zone, other files. And it tests only the commands that your workload generates.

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

/// The random number generator of a workload. Its output is determined by the seed.
class Random {
 public:
  /// Equal seeds give equal numbers.
  explicit Random(std::uint64_t seed) : state_(seed) {}

  /// 64 random bits.
  std::uint64_t next();
  /// A number from `low` to `high`, both included. `low` must not be above `high`.
  std::int64_t between(std::int64_t low, std::int64_t high);
  /// True with probability `parts` / `of`.
  bool chance(std::int64_t parts, std::int64_t of) { return between(1, of) <= parts; }

 private:
  std::uint64_t state_;
};

/// Generates the next command. Take all randomness from the argument and keep no state, or failures are not
/// reproducible.
using Workload = std::function<std::string(Random& random)>;

/// The settings of `simulate` that do not depend on the state machine's class.
struct Simulation {
  /// The seed of the first run. Each further run uses the next seed.
  std::uint64_t seed = 1;
  /// Each run is a new cluster with a few hundred commands. For a small state machine the default takes about two
  /// seconds.
  std::uint32_t runs = 32;
  /// The consensus protocol. If unset, the seed chooses one.
  std::optional<Protocol> protocol{};
  /// A reference model that must give the same replies. Each run gets a copy, so capture its state by value.
  std::function<std::string(Step step, std::string_view command)> model{};
  /// True if the state machine has fields that it does not save on purpose, such as a cache or a counter for metrics.
  bool has_unsaved_fields = false;
  /// Receives a line for each fault, election, call and result. Set it to debug a failing run.
  std::function<void(std::string_view line)> on_event{};
};

/// The settings of `simulate` for a state machine of class `M`.
template <class M>
struct SimulateOptions : Simulation {
  /// Called after each command. Returns a description of the violation, or an empty string.
  std::function<std::string(const M& state_machine)> invariant{};
};

namespace detail {

// A state machine class, as the simulator sees it.
struct Subject {
  StateMachineType type;
  std::size_t object_bytes = 0;
  bool has_padding = true;
  std::function<std::string(const void* state_machine)> invariant{};
};

template <class M, class... Arguments>
Subject subject(std::function<std::string(const M&)> invariant, Arguments... arguments) {
  Subject made{state_machine_type<M>(std::move(arguments)...), sizeof(M), !std::has_unique_object_representations_v<M>};
  if (invariant) {
    made.invariant = [invariant](const void* state_machine) {
      return invariant(*static_cast<const M*>(state_machine));
    };
  }
  return made;
}

// The members begin with the first of `versions`, and end with the last.
std::string simulate(const std::vector<Subject>& versions, const Workload& workload, const Simulation& options);

}  // namespace detail

/// Runs state machines of class `M` under faults, with the commands of `workload`. Their constructor gets `arguments`,
/// as in Node::group. Returns an empty string, or the first failure: its seed, index and command, what differs, and how
/// to reproduce it. An exception from the state machine is a failure. Several threads may simulate at once.
template <class M, class... Arguments>
[[nodiscard]] std::string simulate(const Workload& workload, const SimulateOptions<M>& options = {},
                                   Arguments... arguments) {
  return detail::simulate({detail::subject<M>(options.invariant, std::move(arguments)...)}, workload, options);
}

/// Like `simulate`, for a rolling upgrade: the members begin with `Old`, and restart one by one with `New`. Both must
/// give the same replies, and each must load what the other has saved. States are compared within each class.
template <class Old, class New, class... Arguments>
[[nodiscard]] std::string simulate_upgrade(const Workload& workload, const SimulateOptions<New>& options = {},
                                           Arguments... arguments) {
  static_assert(detail::is_on_disk<Old> == detail::is_on_disk<New>,
                "both state machines must be in memory, or both on disk");
  return detail::simulate(
      {detail::subject<Old>({}, arguments...), detail::subject<New>(options.invariant, arguments...)}, workload,
      options);
}

}  // namespace quorate::v1
