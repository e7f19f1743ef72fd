#include "zookeeper/config/java_options.h"

#include <algorithm>
#include <array>
#include <climits>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <optional>
#include <vector>

#include <unistd.h>

#include "base/quoting.h"
#include "base/text.h"
#include "env/posix/input/text_file.h"
#include "zookeeper/config/setting_parsers.h"
#include "zookeeper/config/shell_script.h"

namespace quorate::zookeeper {
namespace {

namespace fs = std::filesystem;

/// In the order in which the JVM gets them. A later property overrides an earlier one.
constexpr std::string_view kOptionVariables[] = {"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_OPTS",   "JAVA_OPTS",
                                                 "SERVER_JVMFLAGS",   "JVMFLAGS",         "_JAVA_OPTIONS"};
constexpr std::string_view kClientVariable = "CLIENT_JVMFLAGS";

/// The properties that scripts name, each with one of those scripts.
using NamedProperties = std::map<std::string, std::string>;

/// The value that the variable `name` would have when zkServer.sh runs a script in `folder`. Returns nullopt if the
/// value cannot be determined.
std::optional<std::string> variable_of_scripts(const std::string& name, const std::string& folder) {
  static constexpr std::string_view kOfBash[] = {"PWD",     "OLDPWD", "UID",    "EUID",     "PPID",
                                                 "GROUPS",  "RANDOM", "OSTYPE", "MACHTYPE", "HOSTTYPE",
                                                 "SECONDS", "LINENO", "SHLVL"};
  if (const char* const value = std::getenv(name.c_str()); value != nullptr) {
    return value;
  }
  if (name == "ZOOCFGDIR") {
    return folder;
  }
  if (name == "HOSTNAME") {
    std::array<char, HOST_NAME_MAX + 1> host{};
    return ::gethostname(host.data(), host.size()) == 0 ? std::optional<std::string>(host.data()) : std::nullopt;
  }
  const bool is_known =
      !name.starts_with("ZOO") && !name.starts_with("BASH") && std::ranges::find(kOfBash, name) == std::end(kOfBash);
  return is_known ? std::optional(std::string()) : std::nullopt;
}

/// The scripts that exist, in the order in which they are sourced. The first two are Debian's.
std::vector<std::string> scripts_beside(const fs::path& folder) {
  const bool is_debian = folder.parent_path().filename() == "zookeeper";
  const fs::path defaults = is_debian ? folder.parent_path().parent_path() / "default/zookeeper" : fs::path();
  std::vector<std::string> scripts;
  for (const fs::path& path : {folder / "environment", defaults, folder / "zookeeper-env.sh", folder / "java.env"}) {
    if (std::error_code ignored; fs::is_regular_file(path, ignored)) {
      scripts.push_back(path.string());
    }
  }
  return scripts;
}

/// The ZooKeeper properties in `text`, except those that only configure Java's logging.
std::vector<std::string> property_names_in(std::string_view text) {
  constexpr std::string_view kOfLogging[] = {"zookeeper.log", "zookeeper.root.logger", "zookeeper.console.",
                                             "zookeeper.jmx."};
  std::vector<std::string> names;
  for (std::size_t at = text.find("-D"); at != std::string_view::npos; at = text.find("-D", at + 1)) {
    const std::string_view rest = text.substr(at + 2);
    const std::string_view name = rest.substr(0, rest.find_first_of("= \t\n\"'\\;)"));
    if (is_zookeeper_property(name) &&
        std::ranges::none_of(kOfLogging, [name](std::string_view start) { return name.starts_with(start); })) {
      names.emplace_back(name);
    }
  }
  return names;
}

bool starts_with_command(std::string_view text) {
  return text.starts_with('`') || (text.starts_with("$(") && text.size() > 2 && text[2] != '(');
}

/// True if `rest`, which follows a variable's name, assigns a value in which a word begins with a command's output.
bool assigns_command_output(std::string_view rest) {
  if (!rest.starts_with('=') && !rest.starts_with("+=")) {
    return false;
  }
  const std::string_view value = rest.substr(rest.find('=') + 1);
  if (!value.starts_with('"')) {
    return starts_with_command(value);
  }
  for (std::size_t at = 1; at < value.size() && value[at] != '"'; ++at) {
    if ((at == 1 || value[at - 1] == ' ') && starts_with_command(value.substr(at))) {
      return true;
    }
  }
  return false;
}

/// True if `line` lets a command or a file supply whole options, as in JVMFLAGS="$(cat FILE)" or `read JVMFLAGS`.
bool computes_options(std::string_view line) {
  constexpr std::string_view kOfNames = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
  bool is_after_read = false;
  while (!line.empty()) {
    const std::string_view word = line.substr(0, line.find_first_not_of(kOfNames));
    line.remove_prefix(std::max<std::size_t>(word.size(), 1));
    if (std::ranges::count(kOptionVariables, word) > 0 && (is_after_read || assigns_command_output(line))) {
      return true;
    }
    is_after_read = is_after_read || word == "read";
  }
  return false;
}

/// Runs or searches the scripts of one folder.
class StartScripts {
 public:
  StartScripts(fs::path folder, ShellVariables variables)
      : folder_(std::move(folder)), variables_(std::move(variables)) {}

  [[nodiscard]] Status add(const std::string& path) {
    const Result<std::string> text = posix::read_text_file(path);
    QUORATE_TRY(text);
    std::optional<ShellVariables> after = run(*text);
    if (!after) {
      const std::size_t before = searched_names_;
      QUORATE_TRY(search(path));
      must_be_sourced_ = must_be_sourced_ || searched_names_ > before;
      return {};
    }
    for (const auto& [variable, value] : *after) {
      if (variables_[variable] != value) {
        assigned_in_[variable] = path;
      }
    }
    variables_ = std::move(*after);
    return {};
  }

  /// True if a script names properties and is more than assignments. Then only the environment can have the result.
  [[nodiscard]] bool must_be_sourced() const { return must_be_sourced_; }
  /// A line that may add any option, because it takes them from a command or an unknown file. Empty if there is none.
  [[nodiscard]] const std::string& opaque_line() const { return opaque_line_; }
  [[nodiscard]] const ShellVariables& variables() const { return variables_; }
  [[nodiscard]] const ShellVariables& assigned_in() const { return assigned_in_; }

  /// The properties that the scripts name for a server, also in variables that no start script passes on.
  [[nodiscard]] NamedProperties named() const {
    const auto client = variables_.find(kClientVariable);
    const std::vector<std::string> of_client = property_names_in(client == variables_.end() ? "" : client->second);
    NamedProperties all = named_;
    for (const auto& [variable, script] : assigned_in_) {
      const bool is_passed_on = std::ranges::count(kOptionVariables, variable) > 0;
      for (const std::string& name : property_names_in(variables_.at(variable))) {
        if (is_passed_on || std::ranges::count(of_client, name) == 0) {
          all[name] = script;
        }
      }
    }
    return all;
  }

 private:
  [[nodiscard]] std::optional<ShellVariables> run(std::string_view script) const {
    return run_assignments(script, variables_,
                           [this](const std::string& name) { return variable_of_scripts(name, folder_.string()); });
  }

  /// Notes the properties in a script that cannot be run here, and in the scripts that it sources.
  [[nodiscard]] Status search(const std::string& path) {
    if (std::error_code ignored; !fs::is_regular_file(path, ignored) || std::ranges::count(searched_, path) > 0) {
      return {};
    }
    searched_.push_back(path);
    const Result<std::string> text = posix::read_text_file(path);
    QUORATE_TRY(text);
    bool is_of_client = false;
    bool is_in_quotes = false;
    for (const posix::TextLine& whole : posix::content_lines(*text)) {
      const std::string_view line = whole.text.substr(0, whole.text.find(" # "));
      is_of_client = is_of_client || line.contains(std::string(kClientVariable) + "=");
      for (const std::string& name : property_names_in(is_of_client ? "" : line)) {
        named_[name] = path + ", line " + std::to_string(whole.number);
        ++searched_names_;
      }
      if (computes_options(line)) {
        note_opaque(path, whole.number);
      }
      is_in_quotes = is_in_quotes != (std::ranges::count(line, '"') % 2 == 1);
      is_of_client = is_of_client && (is_in_quotes || line.ends_with('\\'));
      const std::optional<SourcedFile> sourced = sourced_by(line);
      if (std::error_code ignored; sourced && sourced->is_guess && !fs::is_regular_file(sourced->path, ignored)) {
        note_opaque(path, whole.number);
      } else if (sourced) {
        QUORATE_TRY(search(sourced->path.lexically_normal().string()));
      }
    }
    return {};
  }

  void note_opaque(const std::string& path, std::size_t line) {
    opaque_line_ = path + ", line " + std::to_string(line);
    ++searched_names_;
  }

  struct SourcedFile {
    fs::path path;
    bool is_guess = false;
  };

  /// The file that `line` sources. If a command computes its folder, that is taken to be the script's own.
  [[nodiscard]] std::optional<SourcedFile> sourced_by(std::string_view line) const {
    const std::string spaced = " " + std::string(line);
    const std::size_t command = std::min(spaced.find(" . "), spaced.find(" source "));
    if (command == std::string::npos) {
      return std::nullopt;
    }
    const std::string rest = spaced.substr(spaced.find(' ', command + 1));
    const std::string word(trim(std::string_view(rest).substr(0, rest.find_first_of(";&|"))));
    const std::optional<ShellVariables> expanded = run("FILE=" + word);
    if (expanded && !expanded->at("FILE").empty()) {
      return SourcedFile{folder_ / expanded->at("FILE")};
    }
    return SourcedFile{folder_ / fs::path(trim(word, "\"'")).filename(), /*is_guess=*/true};
  }

  const fs::path folder_;
  ShellVariables variables_;
  ShellVariables assigned_in_;  ///< for each variable, the script that has changed it last
  NamedProperties named_;       ///< by search()
  std::vector<std::string> searched_;
  std::string opaque_line_;
  std::size_t searched_names_ = 0;
  bool must_be_sourced_ = false;
};

Status add_options(std::string_view variable, std::string_view options, const std::string& source,
                   SourcedProperties& properties) {
  // A shell passes quotes on. They count only in the variables that the JVM splits itself.
  const Properties found = parse_java_flags(options, variable.contains("OPTIONS"));
  for (const auto& [name, value] : found) {
    properties.set(name, value, source);
  }
  for (const std::string& name : property_names_in(options)) {
    if (!found.contains(name)) {
      return fail(ErrorCode::invalid, source + ": -D" + name + " is not a word of its own",
                  "remove the quotes around it");
    }
  }
  if (options.starts_with('@') || options.contains(" @") || options.contains("-XX:VMOptionsFile=")) {
    return fail(ErrorCode::invalid, source + ": a file of options is not read", "put its -D options into JVMFLAGS");
  }
  return {};
}

}  // namespace

bool is_zookeeper_property(std::string_view name) {
  return name.starts_with(kJavaPrefix) || name.starts_with(kContainerPrefix) || name == "jute.maxbuffer" ||
         name == kJaasFile || name == kKerberosFile || name == kReadOnlyMode;
}

Result<SourcedProperties> read_java_options(const std::string& config_file, const Properties& in_file) {
  ShellVariables environment;
  for (const std::string_view variable : kOptionVariables) {
    const char* const value = std::getenv(std::string(variable).c_str());
    environment.emplace(variable, value == nullptr ? "" : value);
  }
  std::error_code ignored;
  const fs::path folder = fs::absolute(config_file, ignored).lexically_normal().parent_path();
  const std::vector<std::string> paths = config_file.empty() ? std::vector<std::string>() : scripts_beside(folder);
  StartScripts scripts(folder, environment);
  for (const std::string& path : paths) {
    QUORATE_TRY(scripts.add(path));
  }
  SourcedProperties properties;
  for (const std::string_view view : kOptionVariables) {
    const std::string variable(view);
    const auto script = scripts.assigned_in().find(variable);
    const bool is_assigned = !scripts.must_be_sourced() && script != scripts.assigned_in().end();
    if (is_assigned) {
      QUORATE_TRY(
          add_options(variable, scripts.variables().at(variable), variable + " in " + script->second, properties));
    }
    // Debian's `environment` clears JAVA_OPTS, and leaves it to a later file or to the unit.
    if (!is_assigned || variable == "JAVA_OPTS") {
      QUORATE_TRY(add_options(variable, environment.at(variable), variable, properties));
    }
  }
  const std::string source_scripts =
      "set -a;" + join(paths, "", [](const std::string& path) { return " . " + shell_word(path) + ";"; }) + " set +a";
  const auto has_arrived = [&environment](const char* variable) { return !environment.at(variable).empty(); };
  if (!scripts.opaque_line().empty() &&
      std::ranges::none_of(std::array{"JVMFLAGS", "SERVER_JVMFLAGS", "JAVA_OPTS", "KAFKA_OPTS"}, has_arrived)) {
    return fail(ErrorCode::invalid,
                scripts.opaque_line() + " may set any of Java's options, and none has arrived. Quorate runs no scripts",
                "write the options as a plain assignment of JVMFLAGS, or first run: " + source_scripts);
  }
  for (const auto& [name, script] : scripts.named()) {
    const bool is_in_file = name.starts_with(kJavaPrefix) && in_file.contains(name.substr(kJavaPrefix.size()));
    if (!is_in_file && !properties.values.contains(name)) {
      const std::string command = scripts.must_be_sourced() ? ", or first run: " + source_scripts : "";
      return fail(
          ErrorCode::invalid,
          script + " names the property " + name + ", which has not arrived in JVMFLAGS. Quorate runs no scripts",
          "if it is not meant to apply, comment it out. Otherwise move it to zoo.cfg or to a plain assignment of "
          "JVMFLAGS" +
              command);
    }
  }
  return properties;
}

}  // namespace quorate::zookeeper
