#pragma once
// Prints the seed, and the user's function that was running, if the process crashes during a run.
//
// The signal handlers are installed only while a CrashReport exists on some thread. After printing, they pass the
// signal to the previous handler, so core dumps and the stack traces of sanitizers still work.

#include <string>
#include <string_view>
#include <vector>

namespace quorate::library::simulated {

/// While it exists, a crash of this thread prints `how_to_repeat`.
class CrashReport {
 public:
  explicit CrashReport(std::string how_to_repeat);
  ~CrashReport();
  CrashReport(const CrashReport&) = delete;
  CrashReport& operator=(const CrashReport&) = delete;

 private:
  const std::string how_to_repeat_;
  std::vector<char> stack_;  ///< lets the handler run after a stack overflow; empty if the thread has its own
};

/// While it exists, a crash of this thread is attributed to `function`, which must outlive it.
class RunningFunction {
 public:
  explicit RunningFunction(std::string_view function);
  ~RunningFunction();
  RunningFunction(const RunningFunction&) = delete;
  RunningFunction& operator=(const RunningFunction&) = delete;

 private:
  const std::string_view outer_;
};

}  // namespace quorate::library::simulated
