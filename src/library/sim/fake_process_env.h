#pragma once
// Gives each simulated process its own date, process id, host name and random numbers, while a function of its state
// machine runs.
//
// fake_process_env.cc defines time(), getpid(), rand() and their relatives. The linker prefers these to the C
// library's, also for calls from shared libraries. On other threads, and outside a ScopedProcessEnv, they call the real
// function.
// Invariant: all values are determined by the constructor's arguments and the order of the calls.

#include <cstdint>

#include "simulator/world/random.h"

namespace quorate::library::simulated {

struct FakeProcessEnv {
  /// The wall clock of an odd-numbered member is years behind the simulator's; that of an even-numbered one is years
  /// ahead.
  FakeProcessEnv(std::uint32_t member, sim::Random source);

  sim::Random random;
  sim::Random rand;  ///< for rand() and random(), which a state machine may seed
  std::int64_t wall_ns;
  std::int64_t steady_ns;
  int process_id;
  std::uint32_t host_number;
};

/// While it exists, this thread sees the fake process environment.
class ScopedProcessEnv {
 public:
  explicit ScopedProcessEnv(FakeProcessEnv& process_env);
  ~ScopedProcessEnv();
  ScopedProcessEnv(const ScopedProcessEnv&) = delete;
  ScopedProcessEnv& operator=(const ScopedProcessEnv&) = delete;

 private:
  FakeProcessEnv* const outer_;
};

}  // namespace quorate::library::simulated
