#include "server/command_line/output.h"

#include <algorithm>
#include <cstdarg>

#include <unistd.h>

namespace quorate {

void print_text(std::string_view text, std::FILE* out) {
  std::string shown;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of("\n\t"), text.size());
    shown.append(terminal_text(text.substr(0, end))).append(text.substr(end, 1));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  std::fwrite(shown.data(), 1, shown.size(), out);
}

void print_line(std::string_view line) { print_text(std::string(line) + "\n"); }

void print_format(std::FILE* out, const char* format, ...) {
  std::va_list arguments;
  va_start(arguments, format);
  std::string text(static_cast<std::size_t>(std::max(0, std::vsnprintf(nullptr, 0, format, arguments))), '\0');
  va_end(arguments);
  va_start(arguments, format);
  std::vsnprintf(text.data(), text.size() + 1, format, arguments);
  va_end(arguments);
  print_text(text, out);
}

void print_data(std::string_view bytes) {
  if (::isatty(STDOUT_FILENO) != 0) {
    print_line(bytes);
    return;
  }
  std::fwrite(bytes.data(), 1, bytes.size(), stdout);
  std::fputc('\n', stdout);
}

int print_error(std::string_view command, const std::string& text, int exit_code) {
  std::fflush(stdout);  // the error follows any buffered output
  print_text(std::string(command) + ": " + text + "\n", stderr);
  return exit_code;
}

}  // namespace quorate
