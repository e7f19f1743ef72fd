#pragma once
// The description of a command, from which its help, man page and shell completions are generated.
//
// Plain data. A command declares its flags only when it runs. So to get its completions or man page, `quorate` runs the
// command with a hidden first argument (see is_usage_query()).

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// A hidden first argument, followed by the arguments typed so far. It makes the command print their completions.
inline constexpr std::string_view kCompleteCommand = "__complete";
/// A hidden first argument, followed by a directory. It makes the command write its man pages there.
inline constexpr std::string_view kManualCommand = "__manual";

/// A flag or a positional argument.
struct Parameter {
  std::string name;      ///< "--write-out", "FILE"
  std::string letter{};  ///< the short form, such as "-w"
  std::string value{};   ///< "N", "FILE", "DIR", or choices: "simple|json". Empty: no value
  std::string description{};
  std::string default_text{};
  std::string variable{};  ///< the equivalent environment variable
  std::string group = "Flags";
  bool is_required = false;
  bool repeats = false;

  /// The heading in the help, such as "-w, --write-out simple|json".
  [[nodiscard]] std::string title() const;
  /// The description, followed by the default and the environment variable.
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

  std::string name;  ///< the full command, such as "quorate member add"
  std::string summary{};
  std::string notes{};  ///< one paragraph per line
  std::vector<Parameter> arguments{};
  std::vector<Parameter> flags{};
  std::vector<Usage> commands{};
  bool needs_command = false;
  std::string group = "Commands";  ///< the section of the parent's help that lists this command

  /// The last word of `name`: "add" for "quorate member add".
  [[nodiscard]] std::string last_word() const { return name.substr(name.rfind(' ') + 1); }
  /// The usage line after the command name: "NAME PEER-URL [FLAG...]".
  [[nodiscard]] std::string synopsis() const;
  /// The sections of the help text: commands, arguments, and each group of flags. Empty sections are omitted.
  [[nodiscard]] std::vector<Section> sections() const;
};

/// The placeholder for a flag's value, derived from its name: "DIR" for "--data-dir". Defaults to "VALUE".
[[nodiscard]] std::string value_of_flag(std::string_view name);

/// True if `args` start with kCompleteCommand or kManualCommand.
[[nodiscard]] bool is_usage_query(std::span<const std::string> args);
/// Handles arguments for which is_usage_query() is true. Returns the exit code.
[[nodiscard]] int handle_usage_request(const Usage& usage, std::span<const std::string> args);

}  // namespace quorate
