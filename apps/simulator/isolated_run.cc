#include "isolated_run.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <cstdlib>

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/assert.h"

namespace quorate {
namespace {

// The child reports to the parent in lines of text. The first letter of a line gives the message type.
constexpr char kFault = 'F';
constexpr char kScenario = 'S';
constexpr char kChecker = 'C';
constexpr char kViolation = 'V';

std::FILE* g_report_pipe = nullptr;  // the pipe from the child to the parent

void send_to_parent(char what, std::string_view text) {
  std::string line = what + std::string(text);
  std::ranges::replace(line, '\n', ' ');
  std::fprintf(g_report_pipe, "%s\n", line.c_str());
}

/// Reports a failed assertion to the parent and exits. Only the assertion's file and line serve as the checker name,
/// because the values in its message differ from run to run.
void on_assert_failed(std::string_view report) {
  const std::size_t line = report.find(':', report.find(':') + 1);
  send_to_parent(kChecker, report.substr(0, line));
  send_to_parent(kViolation, report.substr(0, report.find_last_not_of('\n') + 1));
  std::fflush(g_report_pipe);
  _exit(0);
}

void run_child(sim::RunSettings settings, int out, double cpu_limit, const sim::RunPrinter* printer) {
  g_report_pipe = fdopen(out, "w");
  const int null = open("/dev/null", O_WRONLY);
  dup2(null, STDERR_FILENO);
  const auto seconds = static_cast<rlim_t>(std::ceil(cpu_limit) + 1);
  const rlimit limit{.rlim_cur = seconds, .rlim_max = seconds};
  setrlimit(RLIMIT_CPU, &limit);
  set_assert_hook(&on_assert_failed);
  settings.faults.on_fault = [](const sim::FaultEvent& event) { send_to_parent(kFault, sim::to_text(event)); };
  sim::RunPrinter scenario;
  if (printer != nullptr) {
    scenario = *printer;
    scenario.print = [](std::string_view line) { send_to_parent(kScenario, line); };
    settings.scenario = &scenario;
  }
  const sim::RunResult result = sim::run(settings);
  if (!result.violation.empty()) {
    send_to_parent(kChecker, result.checker);
    send_to_parent(kViolation, result.violation);
  }
  std::fflush(g_report_pipe);
  _exit(0);
}

void note(IsolatedResult& result, std::string_view line, const sim::RunPrinter* printer) {
  const std::string_view text = line.substr(1);
  switch (line[0]) {
    case kFault:
      if (const auto events = sim::parse_faults(text)) {
        result.faults.insert(result.faults.end(), events->begin(), events->end());
      }
      break;
    case kScenario: printer->print(text); break;
    case kChecker: result.checker = text; break;
    case kViolation: result.violation = text; break;
    default: break;
  }
}

void read_all(int in, IsolatedResult& result, const sim::RunPrinter* printer) {
  std::FILE* reported = fdopen(in, "r");
  char* line = nullptr;
  std::size_t capacity = 0;
  for (ssize_t size = 0; (size = getline(&line, &capacity, reported)) > 0;) {
    note(result, std::string_view(line, static_cast<std::size_t>(size - 1)), printer);
  }
  std::free(line);  // NOLINT(cppcoreguidelines-no-malloc): getline's
  std::fclose(reported);
}

}  // namespace

IsolatedResult run_isolated(sim::RunSettings settings, double cpu_limit, const sim::RunPrinter* printer) {
  int ends[2];
  QUORATE_ASSERT(pipe2(ends, O_CLOEXEC) == 0, "a pipe to the run");
  std::fflush(stdout);
  const pid_t child = fork();
  QUORATE_ASSERT(child >= 0, "a process for the run");
  if (child == 0) {
    close(ends[0]);
    run_child(std::move(settings), ends[1], cpu_limit, printer);
  }
  close(ends[1]);
  IsolatedResult result;
  read_all(ends[0], result, printer);
  int status = 0;
  rusage usage{};
  wait4(child, &status, 0, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  result.cpu_seconds = seconds(usage.ru_utime) + seconds(usage.ru_stime);
  if (result.violation.empty() && WIFSIGNALED(status)) {
    const bool timed_out = WTERMSIG(status) == SIGXCPU || WTERMSIG(status) == SIGKILL;
    result.checker = timed_out ? "no end" : "signal " + std::to_string(WTERMSIG(status));
    result.violation = "the run was ended by signal " + std::to_string(WTERMSIG(status));
  }
  return result;
}

}  // namespace quorate
