#pragma once
// The processes of a local cluster. They outlive the command that starts them, so each has a file with its process id.

#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.h"

namespace quorate::dev {

struct ProcessPlan {
  std::string name;                    ///< errors use this name
  std::vector<std::string> arguments;  ///< the first one is the path of the program
  std::string log_file;                ///< gets what the process prints
  std::string pid_file;
  bool dies_with_parent = false;         ///< the kernel stops it when this process ends
  std::vector<std::string> variables{};  ///< "NAME=value", in addition to those of this process
};

/// Waits until the program runs, and returns its process id.
[[nodiscard]] Result<pid_t> start_process(ProcessPlan plan);

/// Returns the pid in `pid_file` if that process runs and has `word` in its command line, else 0. The check is needed
/// because another program may have the pid by now.
[[nodiscard]] pid_t process_of(const std::string& pid_file, const std::string& word);

/// Sends SIGTERM, and SIGKILL after ten seconds. Returns false if the process was not running.
[[nodiscard]] Result<bool> stop_process(const std::string& name, const std::string& pid_file, const std::string& word);

}  // namespace quorate::dev
