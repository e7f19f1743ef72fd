#include "server/config/environment_file.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text.h"

namespace quorate::server {
namespace {

bool is_variable_name(std::string_view name) {
  const auto is_allowed = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_'; };
  return !name.empty() && std::ranges::all_of(name, is_allowed) && (name.front() < '0' || name.front() > '9');
}

class EnvironmentParser {
 public:
  explicit EnvironmentParser(std::string_view text) : text_(text), rest_(text) {}

  EnvironmentFile parse() && {
    for (skip(" \t\r\n"); !rest_.empty(); skip(" \t\r\n")) {
      line_start_ = text_.size() - rest_.size();
      if (is_at("#;")) {
        skip_comment();
      } else {
        read_assignment();
      }
    }
    return std::move(file_);
  }

 private:
  static constexpr std::string_view kLineEnds = "\r\n";

  [[nodiscard]] bool is_at(std::string_view characters) const {
    return !rest_.empty() && characters.contains(rest_.front());
  }
  std::string_view take(std::size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  void skip(std::string_view characters) { take(rest_.find_first_not_of(characters)); }

  void note_mistake(std::string_view what) {
    if (file_.mistake.empty()) {
      const auto line = 1 + std::ranges::count(text_.substr(0, line_start_), '\n');
      file_.mistake = "line " + std::to_string(line) + ": " + std::string(what);
    }
  }

  /// systemd before 254 continues a comment after a backslash, and later releases do not.
  void skip_comment() {
    const bool may_continue = take(rest_.find_first_of(kLineEnds)).ends_with('\\');
    take(1);
    if (may_continue && !rest_.empty() && !is_at("#;\r\n")) {
      note_mistake("a comment ends with a backslash, so systemd may ignore the next line");
    }
  }

  void read_assignment() {
    const std::string_view name = trim(take(rest_.find_first_of("=\r\n")));
    const bool has_value = take(1) == "=";
    std::string value = has_value ? read_value() : "";
    if (has_value && is_variable_name(name)) {
      file_.values[std::string(name)] = std::move(value);
    } else if (name.starts_with("\xEF\xBB\xBF")) {
      note_mistake("it begins with a byte order mark, so systemd ignores it; save the file without one");
    } else {
      note_mistake("expected NAME=VALUE, without `export`");
    }
  }

  /// Quoted parts, and then an unquoted one, in which quotes have no meaning.
  std::string read_value() {
    std::string value;
    for (skip(" \t"); is_at("'\""); skip(" \t")) {
      value += read_quoted();
    }
    std::size_t kept = value.size();  // the value's size without trailing blanks
    while (!rest_.empty() && !is_at(kLineEnds)) {
      const bool is_blank = is_at(" \t");
      if (const std::string_view next = take(1); next != "\\") {
        value += next;
      } else if (const std::string_view escaped = take(1); !kLineEnds.contains(escaped)) {
        value += escaped;
      }
      kept = is_blank ? kept : value.size();
    }
    value.resize(kept);
    return value;
  }

  std::string read_quoted() {
    const std::string_view quote = take(1);
    std::string part;
    while (!rest_.empty() && !is_at(quote)) {
      const std::string_view next = take(1);
      if (next != "\\" || quote == "'" || !is_at("\"\\`$\n")) {
        part += next;
      } else if (const std::string_view escaped = take(1); escaped != "\n") {
        part += escaped;
      }
    }
    if (take(1).empty()) {
      note_mistake("a quote is not closed");
    }
    return part;
  }

  const std::string_view text_;
  std::string_view rest_;
  std::size_t line_start_ = 0;  ///< the offset of the current assignment or comment
  EnvironmentFile file_;
};

}  // namespace

EnvironmentFile parse_environment_file(std::string_view text) { return EnvironmentParser(text).parse(); }

}  // namespace quorate::server
