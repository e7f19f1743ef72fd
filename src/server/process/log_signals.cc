#include "server/process/log_signals.h"

#include <csignal>
#include <cstring>
#include <string>
#include <utility>

#include <pthread.h>

#include "server/logging/rotating_log.h"

namespace quorate::server {
namespace {

sigset_t log_signal_set() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGHUP, SIGUSR1, SIGUSR2}) {
    sigaddset(&signals, number);
  }
  return signals;
}

}  // namespace

void block_log_signals() {
  const sigset_t signals = log_signal_set();
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

LogSignals::LogSignals(LogFormat format, const EventLog& log, std::function<ReloadOutcome()> reload)
    : of_loop_(log),
      log_(format, log.level(), log.outputs()),
      reload_(std::move(reload)),
      thread_(&LogSignals::run, this) {}

LogSignals::~LogSignals() {
  is_ending_ = true;
  ::pthread_kill(thread_.native_handle(), SIGHUP);
  thread_.join();
}

void LogSignals::run() {
  sigset_t all;
  sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);  // includes SIGPIPE, since a hangup may also end the reader of stderr
  ::pthread_setname_np(::pthread_self(), kThreadName);
  const sigset_t signals = log_signal_set();
  while (!is_ending_) {
    siginfo_t received{};
    const int number = ::sigwaitinfo(&signals, &received);
    if (number < 0 || is_ending_) {  // SIGCONT interrupts the call
      continue;
    }
    log_.set_level(of_loop_.level());
    const std::string name = std::string("SIG") + ::sigabbrev_np(number);
    if (const Status reopened = RotatingLog::reopen_all(); reopened) {
      log_.info("reopened the log files", {{"signal", name}});
    } else {
      log_.error("cannot reopen a log file", {{"signal", name}, {"error", reopened.error().text}});
    }
    if (number == SIGHUP) {
      respond_to_reload(received, reload_());
    }
  }
}

}  // namespace quorate::server
