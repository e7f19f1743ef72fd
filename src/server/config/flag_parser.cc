#include "server/config/flag_parser.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include "server/config/config_file.h"

namespace quorate::server {
namespace {

constexpr std::string_view kFileFlag = "config-file";

struct Setting {
  std::string name;
  std::string value;
  std::string source{};  ///< the prefix of errors about this setting; empty for the command line
};

/// The flag for an environment variable. Empty if the variable's name has lower-case letters or hyphens.
std::string flag_of(const EnvironmentVariables& variables, std::string_view variable) {
  variable.remove_prefix(variables.prefix.size());
  std::string name = lower_case(variable);
  std::ranges::replace(name, '_', '-');
  return std::ranges::any_of(variable, [](unsigned char c) { return std::islower(c) != 0 || c == '-'; }) ? "" : name;
}

std::unexpected<Error> unknown_flag(std::string_view name, std::span<const Flag> flags) {
  const Flag* const near = nearest_flag(flags, name);
  return fail(ErrorCode::invalid, "unknown flag --" + std::string(name) +
                                      (near == nullptr ? "" : "; did you mean --" + near->name + "?") +
                                      " (see `quorate serve --help-all` for all flags)");
}

Status apply_setting(const Setting& setting, std::span<const Flag> flags, ParsedFlags& parsed) {
  const Flag* const flag = find_flag(flags, setting.name);
  if (flag == nullptr) {
    return unknown_flag(setting.name, flags);
  }
  if (setting.value.empty() || (flag->effect != FlagEffect::supported && is_default(*flag, setting.value))) {
    return {};
  }
  if (flag->effect == FlagEffect::no_effect) {
    parsed.without_effect.push_back(format_flag(setting.name, setting.value) + " (" + flag->description + ")");
    return {};
  }
  return flag->effect == FlagEffect::supported ? flag->set(flag->name, setting.value)
                                               : bad_value(setting.name, setting.value, flag->description);
}

bool is_help_flag(std::string_view name) { return name == "help" || name == "h" || name == "help-all"; }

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
    if (equals != std::string_view::npos) {
      given.push_back({std::string(usual_word(word.substr(0, equals))), std::string(word.substr(equals + 1))});
      continue;
    }
    word = usual_word(word);
    Setting argument{std::string(word), "true"};
    const Flag* const flag = find_flag(flags, word);
    if (flag == nullptr && word != kFileFlag && !is_help_flag(word)) {
      return unknown_flag(word, flags);
    }
    if (!is_help_flag(word) && (flag == nullptr || flag->type != FlagType::boolean)) {
      if (i + 1 == arguments.size()) {
        return fail(ErrorCode::invalid, "--" + argument.name + " needs a value");
      }
      argument.value = arguments[++i];
    }
    given.push_back(std::move(argument));
  }
  return given;
}

Result<std::vector<Setting>> settings_of_file(const std::string& path, std::span<const Flag> flags,
                                              ParsedFlags& parsed) {
  const Result<std::vector<FileSetting>> in_file = read_config_file(path, flags);
  QUORATE_TRY(in_file);
  std::vector<Setting> settings;
  for (const FileSetting& setting : *in_file) {
    if (find_flag(flags, setting.flag) != nullptr) {
      settings.push_back({setting.flag, setting.value, format_flag(kFileFlag, path) + ": "});
    } else {
      const Flag* const near = nearest_flag(flags, setting.flag);
      parsed.unknown_keys.push_back(setting.flag + (near == nullptr ? "" : " (did you mean " + near->name + "?)"));
    }
  }
  return settings;
}

/// Returns the settings from environment variables that no command-line argument overrides, followed by `arguments`.
std::vector<Setting> with_variables(const std::vector<Setting>& arguments, const EnvironmentVariables& variables,
                                    std::span<const Flag> flags, ParsedFlags& parsed) {
  std::vector<Setting> settings;
  for (const auto& [variable, value] : variables.values) {
    const std::string name = flag_of(variables, variable);
    const Flag* const flag = find_flag(flags, name);
    const auto overrules = [&](const Setting& argument) { return find_flag(flags, argument.name) == flag; };
    if (flag == nullptr && name != kFileFlag) {
      parsed.unknown_variables.push_back(variable);
    } else if (flag != nullptr && std::ranges::none_of(arguments, overrules)) {
      settings.push_back({name, value, variable + ": "});
    }
  }
  settings.insert(settings.end(), arguments.begin(), arguments.end());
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
    file = argument.name == kFileFlag ? argument.value : file;
  }
  if (parsed.help || parsed.help_all) {
    return parsed;
  }
  std::erase_if(*settings, [](const Setting& argument) { return argument.name == kFileFlag; });
  if (file.empty()) {
    settings = with_variables(*settings, variables, flags, parsed);
  } else {
    for (const Setting& argument : *settings) {
      parsed.overridden.push_back("--" + argument.name);
    }
    for (const auto& [variable, value] : variables.values) {
      if (find_flag(flags, flag_of(variables, variable)) != nullptr) {
        parsed.overridden.push_back(variable);
      }
    }
    settings = settings_of_file(file, flags, parsed);
    QUORATE_TRY(settings);
  }
  std::ranges::stable_partition(*settings, [flags](const Setting& setting) {
    const Flag* const flag = find_flag(flags, setting.name);
    return flag != nullptr && flag->is_preset;
  });
  for (const Setting& setting : *settings) {
    if (const Status applied = apply_setting(setting, flags, parsed); !applied) {
      return fail(applied.error().code, setting.source + applied.error().text);
    }
  }
  return parsed;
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
  return help + "\n  --help-all                     list all flags with their defaults\n";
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
  return part(FlagEffect::supported, "") +
         "--config-file\n    path to a YAML configuration file; if set, all other flags and variables are ignored\n" +
         part(FlagEffect::no_effect, "\nAccepted but ignored, because they only tune etcd internals:\n\n") +
         part(FlagEffect::refused,
              "\nRejected at startup, because ignoring them would put security or data at risk:\n\n");
}

}  // namespace quorate::server
