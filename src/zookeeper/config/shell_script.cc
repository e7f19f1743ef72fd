#include "zookeeper/config/shell_script.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>
#include <vector>

namespace quorate::zookeeper {
namespace {

bool is_name_letter(char letter) { return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '_'; }

bool is_name(std::string_view text) {
  return !text.empty() && std::isdigit(static_cast<unsigned char>(text.front())) == 0 &&
         std::ranges::all_of(text, is_name_letter);
}

class Script {
 public:
  Script(std::string_view text, ShellVariables variables,
         const std::function<std::optional<std::string>(const std::string&)>& outer)
      : text_(text), variables_(std::move(variables)), outer_(outer) {}

  std::optional<ShellVariables> run() {
    while (is_known_ && !text_.empty()) {
      execute(take_command());
    }
    return is_known_ ? std::optional(std::move(variables_)) : std::nullopt;
  }

 private:
  /// Consumes one shell command, up to the next newline or semicolon, and returns its words.
  std::vector<std::string> take_command() {
    std::vector<std::string> words;
    while (is_known_ && !text_.empty()) {
      const char first = text_.front();
      if (first == '\n' || first == ';') {
        text_.remove_prefix(1);
        break;
      }
      if (first == ' ' || first == '\t' || first == '\r') {
        text_.remove_prefix(1);
      } else if (text_.starts_with("\\\n")) {
        text_.remove_prefix(2);
      } else if (first == '#') {
        text_.remove_prefix(std::min(text_.find('\n'), text_.size()));
      } else {
        words.push_back(take_word());
      }
    }
    return words;
  }

  std::string take_word() {
    std::string word;
    char quote = '\0';
    while (!text_.empty() && is_known_) {
      const char letter = text_.front();
      if (quote == '\0' && std::string_view(" \t\r\n;").contains(letter)) {
        return word;
      }
      if (letter == '$' && quote != '\'') {
        word += take_variable();
        continue;
      }
      text_.remove_prefix(1);
      const bool opens_quote = quote == '\0' && (letter == '"' || letter == '\'');
      if (letter == quote || opens_quote) {
        quote = letter == quote ? '\0' : letter;
      } else if (letter == '\\' && quote != '\'') {
        word += take_escaped(quote);
      } else {
        is_known_ &= quote == '\'' || letter != '`';
        is_known_ &= quote != '\0' || !std::string_view("&|<>()").contains(letter);
        word += letter;
      }
    }
    is_known_ &= quote == '\0';
    return word;
  }

  std::string take_escaped(char quote) {
    const char letter = text_.empty() ? '\n' : text_.front();
    text_.remove_prefix(text_.empty() ? 0 : 1);
    const bool is_escape = quote == '\0' || std::string_view("$`\"\\\n").contains(letter);
    return (is_escape ? "" : "\\") + (letter == '\n' ? std::string() : std::string(1, letter));
  }

  std::string take_variable() {
    text_.remove_prefix(1);
    const bool has_braces = text_.starts_with('{');
    text_.remove_prefix(has_braces ? 1 : 0);
    const auto end = std::ranges::find_if_not(text_, is_name_letter);
    const std::string name(text_.begin(), end);
    text_.remove_prefix(name.size());
    is_known_ &= is_name(name);
    std::string otherwise;
    if (has_braces && text_.starts_with(":-")) {
      const std::size_t size = std::min(text_.find('}'), text_.size());
      otherwise = text_.substr(2, size - 2);
      is_known_ &= otherwise.find_first_of("$`\"'\\") == std::string::npos;
      text_.remove_prefix(size);
    }
    if (has_braces) {
      is_known_ &= text_.starts_with('}');
      text_.remove_prefix(text_.empty() ? 0 : 1);
    }
    const std::string value = value_of(name);
    return value.empty() ? otherwise : value;
  }

  std::string value_of(const std::string& name) {
    if (const auto found = variables_.find(name); found != variables_.end()) {
      return found->second;
    }
    const std::optional<std::string> value = outer_(name);
    is_known_ &= value.has_value();
    return value.value_or("");
  }

  void execute(const std::vector<std::string>& words) {
    static constexpr std::array<std::string_view, 2> kWithoutEffect = {"ulimit", "umask"};
    if (words.empty() || std::ranges::count(kWithoutEffect, words.front()) != 0) {
      return;
    }
    const bool exports = words.front() == "export";
    for (std::size_t i = exports ? 1 : 0; i < words.size(); ++i) {
      const std::size_t equals = words[i].find('=');
      std::string name = words[i].substr(0, equals);
      const bool appends = equals != std::string::npos && name.ends_with('+');
      name.erase(name.size() - (appends ? 1 : 0));
      is_known_ &= is_name(name) && (exports || equals != std::string::npos);
      if (is_known_ && equals != std::string::npos) {
        const std::string before = appends ? value_of(name) : "";
        variables_[name] = before + words[i].substr(equals + 1);
      }
    }
  }

  std::string_view text_;  ///< the text that has not been parsed yet
  ShellVariables variables_;
  const std::function<std::optional<std::string>(const std::string&)>& outer_;
  bool is_known_ = true;  ///< false: the script does something that this class does not understand
};

}  // namespace

std::optional<ShellVariables> run_assignments(
    std::string_view script, ShellVariables variables,
    const std::function<std::optional<std::string>(const std::string&)>& outer) {
  return Script(script, std::move(variables), outer).run();
}

}  // namespace quorate::zookeeper
