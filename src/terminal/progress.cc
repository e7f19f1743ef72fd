#include "terminal/progress.h"

#include <algorithm>
#include <cstdio>

#include <unistd.h>

#include "base/quoting.h"

namespace quorate {
namespace {

constexpr std::chrono::milliseconds kProgressPauseOnTerminal(200);
constexpr std::chrono::milliseconds kMaxProgressPause(10'000);

}  // namespace

bool Progress::is_in_place() const { return style_ == Style::one_line && ::isatty(STDERR_FILENO) != 0; }

Progress::~Progress() {
  if (!last_line_.empty() && is_in_place()) {
    std::fputs("\r\033[K", stderr);
  }
}

void Progress::report(const std::string& line) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_ || line == last_line_) {
    return;
  }
  if (is_in_place()) {
    std::fprintf(stderr, "\r\033[K\033[?7l%s\033[?7h",
                 terminal_text(line).c_str());  // a line that wraps could not be erased
    pause_ = kProgressPauseOnTerminal;
  } else {
    std::fprintf(stderr, "%s\n", terminal_text(line).c_str());
    pause_ = style_ == Style::lines ? pause_ : std::min(2 * pause_, kMaxProgressPause);
  }
  next_ = now + pause_;
  last_line_ = line;
}

}  // namespace quorate
