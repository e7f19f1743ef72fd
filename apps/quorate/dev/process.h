#pragma once
// The processes of a local cluster. They outlive the command that starts them, so each has a pid file.

#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.h"

namespace quorate::dev {

struct ProcessPlan {
  std::string name;                    ///< used in error messages
  std::vector<std::string> arguments;  ///< the first one is the path of the program
  std::string log_file;                ///< receives stdout and stderr
  std::string pid_file;
  bool dies_with_parent = false;         ///< the kernel stops the child when this process exits
  std::vector<std::string> variables{};  ///< extra environment variables, as "NAME=value"
};

/// Starts the process and writes its pid file. Returns the pid once exec has succeeded.
[[nodiscard]] Result<pid_t> start_process(ProcessPlan plan);

/// Returns the pid in `pid_file` if that process is running and has `word` in its command line, otherwise 0. The check
/// is needed because the pid may have been reused.
[[nodiscard]] pid_t process_of(const std::string& pid_file, const std::string& word);

/// Sends SIGTERM, then SIGKILL if the process is alive ten seconds later. Returns false if the process was not running.
[[nodiscard]] Result<bool> stop_process(const std::string& name, const std::string& pid_file, const std::string& word);

}  // namespace quorate::dev
