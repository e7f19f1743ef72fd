#pragma once
// Reports the progress of a long command on stderr, and only if the text has changed.

#include <chrono>
#include <cstdint>
#include <string>

namespace quorate {

class Progress {
 public:
  enum class Style : std::uint8_t {
    lines,  ///< at most one line per second
    /// On a terminal, one line that is rewritten, and erased at the end; print nothing else meanwhile. Elsewhere, lines
    /// after pauses that grow to ten seconds.
    one_line,
  };

  Progress() = default;
  explicit Progress(Style style) : style_(style) {}
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void report(const std::string& line);

 private:
  [[nodiscard]] bool is_in_place() const;

  Style style_ = Style::lines;
  std::chrono::milliseconds pause_ = std::chrono::seconds(1);
  std::chrono::steady_clock::time_point next_ = std::chrono::steady_clock::now() + pause_;
  std::string last_line_;
};

}  // namespace quorate
