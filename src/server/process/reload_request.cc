#include "server/process/reload_request.h"

#include <cerrno>
#include <filesystem>
#include <string>
#include <tuple>
#include <utility>

#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "env/posix/input/text_file.h"
#include "env/posix/system_error.h"
#include "server/process/log_signals.h"

namespace quorate::server {
namespace {

constexpr int kReloadRequest = 0x51'52'4C'44;

/// SIGHUP ends most other programs.
bool has_signal_thread(pid_t process) {
  std::error_code failure;
  for (std::filesystem::directory_iterator thread("/proc/" + std::to_string(process) + "/task", failure);
       thread != std::filesystem::directory_iterator(); thread.increment(failure)) {
    if (posix::read_small_file(thread->path() / "comm") == std::string(LogSignals::kThreadName) + "\n") {
      return true;
    }
  }
  return false;
}

}  // namespace

Result<ReloadOutcome> request_reload(pid_t member, std::chrono::seconds timeout) {
  const std::string process = "process " + std::to_string(member);
  if (!has_signal_thread(member)) {
    return fail(ErrorCode::not_found, process + " is not a running member");
  }
  sigset_t responses;
  sigemptyset(&responses);
  sigaddset(&responses, SIGUSR1);
  ::pthread_sigmask(SIG_BLOCK, &responses, nullptr);
  // A member may not signal a process of root, so take the member's user.
  struct stat owner{};
  if (::geteuid() == 0 && ::stat(("/proc/" + std::to_string(member)).c_str(), &owner) == 0) {
    std::ignore = ::setuid(owner.st_uid);
  }
  if (::sigqueue(member, SIGHUP, {.sival_int = kReloadRequest}) != 0) {
    return std::unexpected(posix::system_error("signal " + process, errno));
  }
  constexpr timespec kStep{.tv_sec = 0, .tv_nsec = 100'000'000};
  for (const auto end = std::chrono::steady_clock::now() + timeout; std::chrono::steady_clock::now() < end;) {
    if (siginfo_t response{}; ::sigtimedwait(&responses, &response, &kStep) > 0 && response.si_code == SI_QUEUE) {
      return static_cast<ReloadOutcome>(response.si_value.sival_int);
    }
  }
  return fail(ErrorCode::no_response, process + " has not responded within " + std::to_string(timeout.count()) + " s",
              "its log says whether it has reloaded");
}

void respond_to_reload(const siginfo_t& signal, ReloadOutcome outcome) {
  // The sender's pid is 0 if it is outside this PID namespace.
  if (signal.si_code == SI_QUEUE && signal.si_value.sival_int == kReloadRequest && signal.si_pid > 0) {
    ::sigqueue(signal.si_pid, SIGUSR1, {.sival_int = std::to_underlying(outcome)});
  }
}

}  // namespace quorate::server
