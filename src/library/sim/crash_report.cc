#include "library/sim/crash_report.h"

#include <array>
#include <csignal>
#include <cstddef>
#include <mutex>
#include <utility>

#include <unistd.h>

#include "base/assert.h"

// A sanitizer ends the process without a signal. This function is null in a program without one.
extern "C" [[gnu::weak]] void __sanitizer_set_death_callback(void (*callback)());  // NOLINT

namespace quorate::library::simulated {
namespace {

constexpr std::array kCrashSignals = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP};
constexpr std::size_t kHandlerStackBytes = 256U << 10;

std::mutex g_handlers_mutex;
std::size_t g_crash_reports = 0;                           // on all threads
std::array<struct sigaction, NSIG> g_previous_handlers{};  // by signal

constinit thread_local std::string_view t_how_to_repeat;
constinit thread_local std::string_view t_function;

void write_to_stderr(std::string_view text) {
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, text.data(), text.size());
}

/// Async-signal-safe. Prints only once, although a sanitizer's handler calls it again.
void print_crash() {
  if (!t_how_to_repeat.empty()) {
    write_to_stderr("\nquorate::simulate: the program crashed in ");
    write_to_stderr(t_function.empty() ? "a destructor, the workload, the invariant, the model or Quorate"
                                       : t_function);
    write_to_stderr(".\n");
    write_to_stderr(std::exchange(t_how_to_repeat, {}));
  }
}

void on_failed_assertion(std::string_view /*report*/) {
  if (!t_how_to_repeat.empty()) {
    write_to_stderr("This is a bug in Quorate, not in your state machine. ");
    write_to_stderr(std::exchange(t_how_to_repeat, {}));
  }
}

void on_crash_signal(int signal, siginfo_t* info, void* /*context*/) {
  print_crash();
  sigaction(signal, &g_previous_handlers[static_cast<std::size_t>(signal)], nullptr);
  // A faulting instruction runs again after the return, so the previous handler sees the original address.
  if (info->si_code <= 0 || signal == SIGTRAP) {
    raise(signal);
  }
}

void install_handlers() {
  struct sigaction handler{};
  handler.sa_sigaction = &on_crash_signal;
  handler.sa_flags = SA_SIGINFO | SA_ONSTACK;
  for (const int signal : kCrashSignals) {
    sigaction(signal, &handler, &g_previous_handlers[static_cast<std::size_t>(signal)]);
  }
  set_assert_hook(&on_failed_assertion);
  if (__sanitizer_set_death_callback != nullptr) {
    __sanitizer_set_death_callback(&print_crash);
  }
}

}  // namespace

CrashReport::CrashReport(std::string how_to_repeat) : how_to_repeat_(std::move(how_to_repeat)) {
  if (stack_t stack{}; sigaltstack(nullptr, &stack) == 0 && (stack.ss_flags & SS_DISABLE) != 0) {
    stack_.resize(kHandlerStackBytes);
    stack = {.ss_sp = stack_.data(), .ss_flags = 0, .ss_size = stack_.size()};
    sigaltstack(&stack, nullptr);
  }
  t_how_to_repeat = how_to_repeat_;
  const std::lock_guard lock(g_handlers_mutex);
  if (g_crash_reports++ == 0) {
    install_handlers();
  }
}

CrashReport::~CrashReport() {
  t_how_to_repeat = {};
  if (const stack_t none{.ss_flags = SS_DISABLE}; !stack_.empty()) {
    sigaltstack(&none, nullptr);
  }
  const std::lock_guard lock(g_handlers_mutex);
  if (--g_crash_reports == 0) {
    for (const int signal : kCrashSignals) {
      sigaction(signal, &g_previous_handlers[static_cast<std::size_t>(signal)], nullptr);
    }
  }
}

RunningFunction::RunningFunction(std::string_view function) : outer_(std::exchange(t_function, function)) {}

RunningFunction::~RunningFunction() { t_function = outer_; }

}  // namespace quorate::library::simulated
