#pragma once
// The description of a command, from which its help, its manual page and its completion are made.
//
// Values. A command knows its flags only when it runs. So `quorate` asks it with a hidden first word.

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// The typed words follow. The command prints their completions.
inline constexpr std::string_view kCompleteCommand = "__complete";
/// A folder follows. The command writes its manual pages there.
inline constexpr std::string_view kManualCommand = "__manual";

/// A flag, or an argument.
struct Parameter {
  std::string name;      ///< "--write-out", "FILE"
  std::string letter{};  ///< "-w"
  std::string value{};   ///< "N", "FILE", "DIR", or choices: "simple|json". Empty: the flag takes none
  std::string description{};
  std::string default_text{};
  std::string variable{};  ///< of the environment
  std::string group = "Flags";
  bool is_required = false;
  bool repeats = false;

  /// "-w, --write-out simple|json"
  [[nodiscard]] std::string title() const;
  /// The meaning with the default and the variable.
  [[nodiscard]] std::string text() const;
};

struct Usage {
  struct Row {
    std::string title;
    std::string text;
  };
  struct Section {
    std::string title;
    std::vector<Row> rows{};
  };

  std::string name;  ///< "quorate member add"
  std::string summary{};
  std::string notes{};  ///< one paragraph a line
  std::vector<Parameter> arguments{};
  std::vector<Parameter> flags{};
  std::vector<Usage> commands{};
  bool needs_command = false;

  /// "add"
  [[nodiscard]] std::string last_word() const { return name.substr(name.rfind(' ') + 1); }
  /// The words after the name: "NAME PEER-URL [FLAG...]".
  [[nodiscard]] std::string synopsis() const;
  /// Commands, arguments, and each group of flags. None is empty.
  [[nodiscard]] std::vector<Section> sections() const;
};

/// The name of a flag's value, if the flag's name tells it: "DIR" for "--data-dir". Else "VALUE".
[[nodiscard]] std::string value_of_flag(std::string_view name);

/// True if `words` begin with one of the hidden words above.
[[nodiscard]] bool is_usage_query(std::span<const std::string> args);
/// Answers such words. Returns the exit code.
[[nodiscard]] int handle_usage_request(const Usage& usage, std::span<const std::string> args);

}  // namespace quorate
