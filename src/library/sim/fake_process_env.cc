#include "library/sim/fake_process_env.h"

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <utility>

#include <dlfcn.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/assert.h"
#include "simulator/world/node_env.h"

namespace quorate::library::simulated {
namespace {

constexpr std::int64_t kSecondNs = 1'000'000'000;
constexpr std::uint64_t kYearSeconds = 365 * 86'400;

constinit thread_local FakeProcessEnv* t_process_env = nullptr;

/// Looks up the real library function that this file overrides. Null in a statically linked program.
template <class Function>
Function* hidden(const char* name) {
  return reinterpret_cast<Function*>(dlsym(RTLD_NEXT, name));
}

template <class Function>
Function& required(const char* name) {
  Function* const function = hidden<Function>(name);
  QUORATE_ASSERT(function != nullptr, "quorate::simulate needs the C and C++ libraries as shared ones", name);
  return *function;
}

/// The real clock_gettime(); null until static initialization. It is not looked up on first use, because that use may
/// come from inside an allocator, and dlsym() may itself allocate.
auto* const g_real_clock = hidden<int(clockid_t, timespec*)>("clock_gettime");

/// Each call advances the fake clocks by a random time of up to a second. So simulated processes disagree not only on
/// the time, but also on the durations that they measure.
int read_clock(clockid_t clock, timespec* now) {
  if (t_process_env == nullptr) {
    return g_real_clock != nullptr ? g_real_clock(clock, now)
                                   : static_cast<int>(syscall(SYS_clock_gettime, clock, now));
  }
  const auto passed = static_cast<std::int64_t>(t_process_env->random.between(1, kSecondNs));
  t_process_env->wall_ns += passed;
  t_process_env->steady_ns += passed;
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE || clock == CLOCK_TAI;
  const std::int64_t ns = is_wall ? t_process_env->wall_ns : t_process_env->steady_ns;
  *now = {.tv_sec = ns / kSecondNs, .tv_nsec = ns % kSecondNs};
  return 0;
}

timespec time_of(clockid_t clock) {
  timespec now{};
  read_clock(clock, &now);
  return now;
}

void fill_randomly(void* bytes, std::size_t size) {
  for (std::size_t i = 0; i < size; ++i) {
    static_cast<unsigned char*>(bytes)[i] = static_cast<unsigned char>(t_process_env->random.next());
  }
}

int next_rand() { return static_cast<int>(t_process_env->rand.between(0, RAND_MAX)); }

}  // namespace

FakeProcessEnv::FakeProcessEnv(std::uint32_t member, sim::Random source)
    : random(source), rand(random.split("rand")), host_number(member) {
  const auto away = static_cast<std::int64_t>(random.between(2 * kYearSeconds, 12 * kYearSeconds));
  wall_ns = (sim::wall_time_at(Instant()).unix_ms / 1000 + (member % 2 == 1 ? -away : away)) * kSecondNs;
  steady_ns = static_cast<std::int64_t>(random.between(1, 100'000)) * kSecondNs;
  process_id =
      static_cast<int>(random.between(5'000'000, 9'000'000));  // above Linux's maximum: no signal hits a real process
}

ScopedProcessEnv::ScopedProcessEnv(FakeProcessEnv& process_env) : outer_(std::exchange(t_process_env, &process_env)) {}

ScopedProcessEnv::~ScopedProcessEnv() { t_process_env = outer_; }

extern "C" {

int clock_gettime(clockid_t clock, timespec* now) noexcept { return read_clock(clock, now); }

int gettimeofday(timeval* now, void* /*zone*/) noexcept {
  const timespec exact = time_of(CLOCK_REALTIME);
  *now = {.tv_sec = exact.tv_sec, .tv_usec = exact.tv_nsec / 1000};
  return 0;
}

time_t time(time_t* also) noexcept {
  const time_t now = time_of(CLOCK_REALTIME).tv_sec;
  return also == nullptr ? now : *also = now;
}

clock_t clock() noexcept {
  const timespec used = time_of(CLOCK_PROCESS_CPUTIME_ID);
  return used.tv_sec * CLOCKS_PER_SEC + used.tv_nsec / (kSecondNs / CLOCKS_PER_SEC);
}

pid_t getpid() noexcept {
  return t_process_env != nullptr ? t_process_env->process_id : static_cast<pid_t>(syscall(SYS_getpid));
}

int uname(utsname* names) noexcept {
  const auto result = static_cast<int>(syscall(SYS_uname, names));
  if (result == 0 && t_process_env != nullptr) {
    std::snprintf(names->nodename, sizeof names->nodename, "host-%u", t_process_env->host_number);
  }
  return result;
}

// Under another name, because with _FORTIFY_SOURCE the C library's header has an inline definition.
int read_host_name(char* name, std::size_t size) noexcept asm("gethostname");
int read_host_name(char* name, std::size_t size) noexcept {
  utsname names{};
  uname(&names);
  const std::size_t needed = std::strlen(names.nodename) + 1;
  std::memcpy(name, names.nodename, std::min(size, needed));
  if (size < needed) {
    errno = ENAMETOOLONG;
    return -1;
  }
  return 0;
}

ssize_t getrandom(void* bytes, std::size_t size, unsigned flags) {
  if (t_process_env == nullptr) {
    return syscall(SYS_getrandom, bytes, size, flags);
  }
  fill_randomly(bytes, size);
  return static_cast<ssize_t>(size);
}

int getentropy(void* bytes, std::size_t size) { return getrandom(bytes, size, 0) < 0 ? -1 : 0; }

int rand() noexcept { return static_cast<int>(random()); }  // one generator, as in glibc and POSIX

void srand(unsigned seed) noexcept { srandom(seed); }

long random() noexcept {
  if (t_process_env != nullptr) {
    return next_rand();
  }
  static auto& real = required<long()>("random");
  return real();
}

void srandom(unsigned seed) noexcept {
  if (t_process_env != nullptr) {
    t_process_env->rand = sim::Random(seed);
  } else {
    required<void(unsigned)>("srandom")(seed);
  }
}

}  // extern "C"

#ifdef __GLIBCXX__
// std::random_device gets its numbers from a CPU instruction, which cannot be intercepted. So the code below replaces
// libstdc++'s private _M_getval() instead. This has no effect if libstdc++ is linked statically.
#define QUORATE_RANDOM_DEVICE "_ZNSt13random_device9_M_getvalEv"
[[gnu::weak]] unsigned read_random_device(void* device) asm(QUORATE_RANDOM_DEVICE);
unsigned read_random_device(void* device) {
  if (t_process_env != nullptr) {
    return static_cast<unsigned>(t_process_env->random.next());
  }
  static auto& real = required<unsigned(void*)>(QUORATE_RANDOM_DEVICE);
  return real(device);
}
#endif

}  // namespace quorate::library::simulated
