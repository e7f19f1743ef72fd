#pragma once
// A SIGHUP whose sender learns the outcome, so that `systemctl reload` can wait for it, and fail.
//
// The request is a SIGHUP from sigqueue(3) with a fixed value. The response is a SIGUSR1 whose value is the outcome.
// The kernel lets only the member's user and root send the request.

#include <chrono>
#include <csignal>
#include <cstdint>

#include <sys/types.h>

#include "base/result.h"

namespace quorate::server {

/// The values pass between releases, since a package upgrade replaces the command before the member.
enum class ReloadOutcome : std::uint8_t {
  applied = 1,
  needs_restart = 2,  ///< what a reload can change is applied, but other settings have changed too
  refused = 3,
  no_file = 4,  ///< the member has no file that it could read again
};

/// Blocking. Call it before the process starts any thread. Sends nothing to a process that is not a member.
[[nodiscard]] Result<ReloadOutcome> request_reload(pid_t member, std::chrono::seconds timeout);

/// Responds if `signal` came from request_reload().
void respond_to_reload(const siginfo_t& signal, ReloadOutcome outcome);

}  // namespace quorate::server
