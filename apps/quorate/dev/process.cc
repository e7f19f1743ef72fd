#include "dev/process.h"

#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string_view>
#include <thread>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "env/posix/system_error.h"

namespace quorate::dev {
namespace {

constexpr int kExecPolls = 1000;
constexpr auto kStopTimeout = std::chrono::seconds(10);

std::string command_line_of(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/cmdline", std::ios::binary);
  std::stringstream text;
  text << file.rdbuf();
  return text.str();
}

/// True if the process is running. A zombie still has a pid, but counts as dead.
bool is_alive(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  std::string line;
  std::getline(file, line);
  const std::size_t after_name = line.rfind(") ");
  return after_name != std::string::npos && line[after_name + 2] != 'Z' && line[after_name + 2] != 'X';
}

/// The environment without etcd's variables. The shell may have set them for another server, and they would configure
/// these nodes too.
std::vector<std::string> environment_without_etcd() {
  std::vector<std::string> variables;
  for (char** at = environ; *at != nullptr; ++at) {
    if (!std::string_view(*at).starts_with("ETCD_")) {
      variables.emplace_back(*at);
    }
  }
  return variables;
}

/// The array of pointers that execve needs, with a null at the end.
std::vector<char*> pointers_to(std::vector<std::string>& args) {
  std::vector<char*> pointers;
  for (std::string& word : args) {
    pointers.push_back(word.data());
  }
  pointers.push_back(nullptr);
  return pointers;
}

/// Runs in the child. A successful exec closes the pipe `report`. If exec fails, errno is written to the pipe.
[[noreturn]] void become_program(ProcessPlan plan, int report) {
  if (plan.dies_with_parent) {
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    ::setpgid(0, 0);  // so that Ctrl-C reaches only the parent, which stops the nodes gracefully
  } else {
    ::setsid();
  }
  const int log = ::open(plan.log_file.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
  const int null = ::open("/dev/null", O_RDONLY);
  if (log >= 0 && null >= 0) {
    ::dup2(null, STDIN_FILENO);
    ::dup2(log, STDOUT_FILENO);
    ::dup2(log, STDERR_FILENO);
    // Close inherited descriptors on exec. Otherwise the child would keep the caller's pipes and locks open for as long
    // as it runs.
    ::close_range(STDERR_FILENO + 1, ~0U, CLOSE_RANGE_CLOEXEC);
    std::vector<std::string> environment = environment_without_etcd();
    environment.insert(environment.begin(), plan.variables.begin(), plan.variables.end());
    ::execve(plan.arguments[0].c_str(), pointers_to(plan.arguments).data(), pointers_to(environment).data());
  }
  const int reason = errno;
  (void)!::write(report, &reason, sizeof(reason));
  ::_exit(127);
}

std::unexpected<Error> cannot_start(const std::string& name, int number) {
  return fail(ErrorCode::io, "cannot start " + name + ": " + std::strerror(number));
}

}  // namespace

Result<pid_t> start_process(ProcessPlan plan) {
  std::array<int, 2> report{-1, -1};
  if (::pipe2(report.data(), O_CLOEXEC) != 0) {
    return cannot_start(plan.name, errno);
  }
  const pid_t pid = ::fork();
  if (pid == 0) {
    become_program(plan, report[1]);
  }
  const int fork_error = errno;
  ::close(report[1]);
  int reason = 0;
  const bool failed = pid > 0 && ::read(report[0], &reason, sizeof(reason)) > 0;
  ::close(report[0]);
  if (pid < 0 || failed) {
    return cannot_start(plan.name, pid < 0 ? fork_error : reason);
  }
  // The pipe closes a moment before the kernel shows the new command line, which identifies the process.
  for (int attempt = 0; attempt < kExecPolls && is_alive(pid) && command_line_of(pid).empty(); ++attempt) {
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  std::ofstream pid_file(plan.pid_file);
  pid_file << pid << '\n';
  pid_file.close();
  if (!pid_file) {  // without the file, no command could find the process again
    const int no_room = errno;
    ::kill(pid, SIGKILL);
    ::waitpid(pid, nullptr, 0);
    return std::unexpected(posix::system_error("write '" + plan.pid_file + "'", no_room));
  }
  return pid;
}

pid_t process_of(const std::string& pid_file, const std::string& word) {
  std::ifstream file(pid_file);
  pid_t pid = 0;
  const bool runs = file >> pid && pid > 0 && is_alive(pid);
  return runs && command_line_of(pid).find(word) != std::string::npos ? pid : 0;
}

Result<bool> stop_process(const std::string& name, const std::string& pid_file, const std::string& word) {
  const pid_t pid = process_of(pid_file, word);
  if (pid == 0) {
    return false;
  }
  const auto kill_at = std::chrono::steady_clock::now() + kStopTimeout;
  int signal = SIGTERM;
  while (process_of(pid_file, word) != 0) {
    if (signal != 0 && ::kill(pid, signal) != 0 && errno != ESRCH) {
      return std::unexpected(posix::system_error("stop " + name + " (pid " + std::to_string(pid) + ")", errno));
    }
    ::waitpid(pid, nullptr, WNOHANG);  // reaps the process if it is our child
    signal = std::chrono::steady_clock::now() > kill_at ? SIGKILL : 0;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return true;
}

}  // namespace quorate::dev
