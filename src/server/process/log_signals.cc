#include "server/process/log_signals.h"

#include <csignal>
#include <cstring>
#include <string>

#include <pthread.h>

#include "server/config/options.h"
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

LogSignals::LogSignals(const LogOptions& options, const LogSinks& outputs)
    : log_(options.format, options.level, outputs), thread_(&LogSignals::run, this) {}

LogSignals::~LogSignals() {
  is_ending_ = true;
  ::pthread_kill(thread_.native_handle(), SIGHUP);
  thread_.join();
}

void LogSignals::run() {
  sigset_t all;
  sigfillset(&all);
  ::pthread_sigmask(SIG_BLOCK, &all, nullptr);  // includes SIGPIPE, since a hangup may also end the reader of stderr
  ::pthread_setname_np(::pthread_self(), "log-signals");
  const sigset_t signals = log_signal_set();
  for (int number = 0; ::sigwait(&signals, &number) == 0 && !is_ending_;) {
    const std::string name = std::string("SIG") + ::sigabbrev_np(number);
    if (const Status reopened = RotatingLog::reopen_all(); reopened) {
      log_.info("reopened the log files", {{"signal", name}});
    } else {
      log_.error("cannot reopen a log file", {{"signal", name}, {"error", reopened.error().text}});
    }
  }
}

}  // namespace quorate::server
