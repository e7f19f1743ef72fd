#include "server/config/flag_parser.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <utility>

#include "server/config/config_file.h"
#include "server/config/inherited_flags.h"

namespace quorate::server {
namespace {

constexpr std::string_view kFileFlag = "config-file";

/// The flag for an environment variable. Empty if the variable's name has lower-case letters or hyphens.
std::string flag_of(const EnvironmentVariables& variables, std::string_view variable) {
  variable.remove_prefix(variables.prefix.size());
  std::string name = lower_case(variable);
  std::ranges::replace(name, '_', '-');
  return std::ranges::any_of(variable, [](unsigned char c) { return std::islower(c) != 0 || c == '-'; }) ? "" : name;
}

std::string variable_of(std::string_view prefix, const Flag& flag) {
  std::string variable(prefix);
  for (const unsigned char letter : flag.name) {
    variable += letter == '-' ? '_' : static_cast<char>(std::toupper(letter));
  }
  return variable;
}

std::unexpected<Error> unknown_flag(std::string_view name, std::span<const Flag> flags) {
  const Flag* const near = nearest_flag(flags, name);
  return fail(ErrorCode::invalid, "unknown flag --" + std::string(name) +
                                      (near == nullptr ? "" : "; did you mean --" + near->name + "?") +
                                      " (see `quorate serve --help-all` for all flags)");
}

/// An error about `setting`, with its source in front.
std::unexpected<Error> refuse_setting(const Setting& setting, const Error& error) {
  return std::unexpected(setting.source == kCommandLine ? error : error.with_context(setting.source));
}

std::unexpected<Error> refuse_value(const Setting& setting, std::string_view reason) {
  return refuse_setting(setting, bad_value(setting.name, shown_value(setting), reason).error());
}

/// etcd ignores empty variables and keys. On its command line, only text may be empty.
bool may_be_empty(const Flag& flag, const Setting& setting) {
  const bool is_argument = setting.source == kCommandLine;
  if (!is_inherited(flag)) {
    return flag.is_label || (!is_argument && !flag.is_critical);
  }
  const bool is_free_text = flag.type == FlagType::text && (!flag.is_critical || flag.choices.empty());
  return !is_argument || is_free_text || flag.effect != FlagEffect::supported;
}

/// Removes the line breaks that a YAML block or a file with CRLF leaves in a value. etcd keeps them, even in the name
/// of a directory that it creates, so a path that exists is left alone.
std::string without_line_breaks(const std::string& value) {
  if (std::error_code ignored;
      value.find_first_of("\r\n") == std::string::npos || std::filesystem::exists(value, ignored)) {
    return value;
  }
  std::string line(trim(value, " \t\r\n"));
  std::ranges::replace(line, '\n', ' ');
  return line;
}

/// Removes the empty settings from `settings`, and the earlier ones that they reset to the default.
Result<std::vector<Setting>> without_empty(std::vector<Setting> settings, std::span<const Flag> flags) {
  std::vector<Setting> kept;
  for (Setting& setting : settings) {
    setting.value = without_line_breaks(setting.value);
    if (!setting.value.empty()) {
      kept.push_back(std::move(setting));
      continue;
    }
    const Flag& flag = *find_flag(flags, setting.name);
    if (!may_be_empty(flag, setting)) {
      return refuse_value(setting, "the value is empty; give one, or omit the setting");
    }
    const auto is_reset = [&](const Setting& earlier) {
      return setting.source == kCommandLine && find_flag(flags, earlier.name) == &flag;
    };
    if (flag.is_critical && std::ranges::any_of(kept, is_reset)) {
      return refuse_value(setting, "the empty value would drop an earlier one; give the flag once");
    }
    std::erase_if(kept, is_reset);
  }
  return kept;
}

Status apply_setting(const Setting& setting, std::span<const Flag> flags, ParsedFlags& parsed) {
  const Flag& flag = *find_flag(flags, setting.name);
  if (flag.effect != FlagEffect::supported && is_default(flag, setting.value)) {
    return {};
  }
  if (flag.effect == FlagEffect::no_effect) {
    parsed.without_effect.push_back(format_flag(setting.name, setting.value) + " (" + flag.description + ")");
    return {};
  }
  if (flag.effect == FlagEffect::refused) {
    return refuse_value(setting, flag.description);
  }
  const std::vector<Setting> before = flag.is_preset ? effective_settings(flags, parsed) : std::vector<Setting>();
  if (const Status set = flag.set(flag.name, setting.value); !set) {
    return refuse_setting(setting, set.error());
  }
  for (const Setting& earlier : before) {
    const Flag& other = *find_flag(flags, earlier.name);
    if (const std::string now = other.get ? other.get() : ""; !now.empty() && now != earlier.value) {
      parsed.given[other.name] = {other.name, now, setting.value};
    }
  }
  parsed.given[flag.name] = setting;
  return {};
}

/// True for the flags that select what the command does, and take no value.
bool is_action(std::string_view name) { return name == "help" || name == "h" || name == "help-all" || name == "check"; }

/// Maps the alias --protocol to --consensus. The alias has no environment variable, because existing scripts set
/// ETCD_PROTOCOL for another purpose, to values such as "https".
std::string_view usual_word(std::string_view name) { return name == "protocol" ? "consensus" : name; }

/// Parses "--name=value", "--name value", "-name value" and flags without a value.
Result<std::vector<Setting>> split_arguments(std::span<const std::string> arguments, std::span<const Flag> flags) {
  std::vector<Setting> given;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    std::string_view word = arguments[i];
    if (!word.starts_with('-') || word == "-" || word == "--") {
      return fail(ErrorCode::invalid, "unexpected argument `" + arguments[i] + "`; flags have the form --name=value");
    }
    word.remove_prefix(word.starts_with("--") ? 2 : 1);
    const std::size_t equals = word.find('=');
    Setting argument{std::string(usual_word(word.substr(0, equals))), "true", std::string(kCommandLine)};
    const Flag* const flag = find_flag(flags, argument.name);
    if (flag == nullptr && argument.name != kFileFlag && !is_action(argument.name)) {
      return unknown_flag(argument.name, flags);
    }
    if (equals != std::string_view::npos) {
      argument.value = word.substr(equals + 1);
    } else if (!is_action(argument.name) && (flag == nullptr || flag->type != FlagType::boolean)) {
      if (i + 1 == arguments.size()) {
        return fail(ErrorCode::invalid, "--" + argument.name + " needs a value");
      }
      argument.value = arguments[++i];
    }
    if (is_action(argument.name) && equals != std::string_view::npos) {
      return fail(ErrorCode::invalid, "--" + argument.name + " takes no value");
    }
    given.push_back(std::move(argument));
  }
  return given;
}

/// Fails if the unknown key or variable `unknown` was meant to be a critical setting that `settings` lack. `prefix` is
/// that of a variable, or empty for a key.
Status check_unknown(const Setting& unknown, std::string_view prefix, const std::vector<Setting>& settings,
                     std::span<const Flag> flags) {
  for (const Flag& flag : flags) {
    const auto sets_flag = [&](const Setting& one) {
      return find_flag(flags, one.name) == &flag && !one.value.empty();
    };
    // Clients have variables such as ETCD_CERTFILE. A server that lacks these files starts no TLS listener.
    const bool may_be_of_client = !prefix.empty() && (flag.name == "cert-file" || flag.name == "key-file");
    const bool is_meant = flag.is_critical && !may_be_of_client && is_misspelling(unknown.name, flag.name);
    if (is_meant && !unknown.value.empty() && !is_default(flag, unknown.value) &&
        std::ranges::none_of(settings, sets_flag)) {
      return fail(ErrorCode::invalid, unknown.source + ": there is no setting " + unknown.name,
                  "correct it to " + (prefix.empty() ? flag.name : variable_of(prefix, flag)) + ", or remove it");
    }
  }
  return {};
}

/// Returns the settings from environment variables that no command-line argument overrides, followed by `arguments`.
Result<std::vector<Setting>> with_variables(const std::vector<Setting>& arguments,
                                            const EnvironmentVariables& variables, std::span<const Flag> flags,
                                            ParsedFlags& parsed) {
  std::vector<Setting> settings;
  std::vector<Setting> unknown;
  for (const auto& [variable, value] : variables.values) {
    const std::string name = flag_of(variables, variable);
    const Flag* const flag = find_flag(flags, name);
    // An empty argument resets the variable in without_empty().
    const auto overrules = [&](const Setting& argument) {
      return find_flag(flags, argument.name) == flag && !argument.value.empty();
    };
    if (flag == nullptr && name != kFileFlag) {
      parsed.unknown_variables.push_back(variable);
      unknown.push_back({variable.substr(variables.prefix.size()), value, variable});
    } else if (flag != nullptr && std::ranges::none_of(arguments, overrules)) {
      settings.push_back({name, value, variable});
    }
  }
  settings.insert(settings.end(), arguments.begin(), arguments.end());
  for (const Setting& variable : unknown) {
    QUORATE_TRY(check_unknown(variable, variables.prefix, settings, flags));
  }
  return settings;
}

/// Returns the file's settings, and those of `outside` that apply beside it.
Result<std::vector<Setting>> with_file(const std::vector<Setting>& outside, const std::string& path,
                                       std::span<const Flag> flags, ParsedFlags& parsed) {
  const Result<std::vector<Setting>> in_file = read_config_file(path, flags);
  QUORATE_TRY(in_file);
  std::vector<Setting> settings;
  for (const Setting& setting : *in_file) {
    if (find_flag(flags, setting.name) != nullptr) {
      settings.push_back(setting);
      continue;
    }
    QUORATE_TRY(check_unknown(setting, "", *in_file, flags));
    const Flag* const near = nearest_flag(flags, setting.name);
    parsed.unknown_keys.push_back(setting.name + (near == nullptr ? "" : " (did you mean " + near->name + "?)"));
  }
  for (const Setting& setting : outside) {
    const Flag& flag = *find_flag(flags, setting.name);
    const auto key = std::ranges::find_if(
        *in_file, [&](const Setting& one) { return find_flag(flags, one.name) == &flag && !one.value.empty(); });
    if (!is_inherited(flag) && key == in_file->end()) {
      settings.push_back(setting);
    } else if (!is_inherited(flag) && flag.is_critical && key->value != setting.value) {
      return refuse_value(setting, "it has another value in " + key->source + "; keep one of them");
    } else {
      parsed.overridden.push_back(setting.source == kCommandLine ? "--" + setting.name : setting.source);
      parsed.overridden_values[flag.name] = setting.value;
    }
  }
  return settings;
}

}  // namespace

EnvironmentVariables read_environment(std::string_view prefix, const char* const* environment) {
  EnvironmentVariables variables{std::string(prefix)};
  for (; *environment != nullptr; ++environment) {
    const std::string_view entry = *environment;
    const std::size_t equals = entry.find('=');
    if (entry.starts_with(prefix) && equals != std::string_view::npos) {
      variables.values.emplace(entry.substr(0, equals), entry.substr(equals + 1));
    }
  }
  return variables;
}

Result<ParsedFlags> parse_flags(std::span<const Flag> flags, std::span<const std::string> arguments,
                                const EnvironmentVariables& variables) {
  ParsedFlags parsed;
  Result<std::vector<Setting>> settings = split_arguments(arguments, flags);
  QUORATE_TRY(settings);
  const auto file_variable = variables.values.find(variables.prefix + "CONFIG_FILE");
  std::string file = file_variable == variables.values.end() ? "" : file_variable->second;
  for (const Setting& argument : *settings) {
    parsed.help = parsed.help || argument.name == "help" || argument.name == "h";
    parsed.help_all = parsed.help_all || argument.name == "help-all";
    parsed.check = parsed.check || argument.name == "check";
    file = argument.name == kFileFlag && !argument.value.empty() ? argument.value : file;
  }
  if (parsed.help || parsed.help_all) {
    return parsed;
  }
  std::erase_if(*settings,
                [](const Setting& argument) { return argument.name == kFileFlag || is_action(argument.name); });
  settings = with_variables(*settings, variables, flags, parsed);
  if (settings && !file.empty()) {
    parsed.config_file = without_line_breaks(file);
    settings = with_file(*settings, parsed.config_file, flags, parsed);
  }
  QUORATE_TRY(settings);
  settings = without_empty(*settings, flags);
  QUORATE_TRY(settings);
  std::ranges::stable_partition(*settings,
                                [flags](const Setting& one) { return find_flag(flags, one.name)->is_preset; });
  for (const Setting& setting : *settings) {
    QUORATE_TRY(apply_setting(setting, flags, parsed));
  }
  return parsed;
}

std::vector<Setting> effective_settings(std::span<const Flag> flags, const ParsedFlags& parsed) {
  std::vector<Setting> settings;
  for (const Flag& flag : flags) {
    if (flag.effect != FlagEffect::supported) {
      continue;
    }
    const auto given = parsed.given.find(flag.name);
    Setting setting = given == parsed.given.end() ? Setting{"", flag.default_text, ""} : given->second;
    const std::string value = flag.get ? flag.get() : "";
    settings.push_back({flag.name, value.empty() ? setting.value : value, std::move(setting.source)});
  }
  return settings;
}

std::string short_help(std::span<const Flag> flags) {
  std::string help;
  for (const Flag& flag : flags) {
    if (flag.is_common) {
      std::string line = "  --" + flag.name;
      line.resize(std::max<std::size_t>(line.size() + 1, 33), ' ');
      help += line + flag.description + "\n";
    }
  }
  return help + "  --check                        " + std::string(kCheckHelp) +
         "\n  --help-all                     list all flags with their defaults\n";
}

std::string long_help(std::span<const Flag> flags) {
  const auto part = [flags](FlagEffect effect, const std::string& head) {
    std::string lines;
    for (const Flag& flag : flags) {
      if (flag.effect == effect) {
        lines += "--" + flag.name + (flag.default_text.empty() ? "" : " (" + flag.default_text + ")") + "\n    " +
                 flag.description + "\n";
      }
    }
    return lines.empty() ? lines : head + lines;
  };
  return part(FlagEffect::supported, "") + "--config-file\n    " + std::string(kConfigFileHelp) + "\n--check\n    " +
         std::string(kCheckHelp) + "\n" +
         part(FlagEffect::no_effect, "\nAccepted but ignored, because they only tune etcd internals:\n\n") +
         part(FlagEffect::refused,
              "\nRejected at startup, because ignoring them would put security or data at risk:\n\n");
}

}  // namespace quorate::server
