#include "server/config/flags.h"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "server/config/config_file.h"
#include "server/config/flag_values.h"
#include "zookeeper/config/config.h"

namespace quorate::server {
namespace {

constexpr std::string_view kVariablePrefix = "ETCD_";
constexpr std::string_view kFileVariable = "ETCD_CONFIG_FILE";
constexpr std::string_view kFileFlag = "config-file";
constexpr std::string_view kZookeeperFlag = "zookeeper-config";
constexpr std::string_view kZookeeperVariable = "ETCD_ZOOKEEPER_CONFIG";

std::string variable_of(std::string_view flag) {
  std::string name(kVariablePrefix);
  for (const char c : flag) {
    name += c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  }
  return name;
}

std::string flag_of(std::string_view variable) {
  std::string name(variable.substr(kVariablePrefix.size()));
  std::ranges::transform(name, name.begin(),
                         [](unsigned char c) { return c == '_' ? '-' : static_cast<char>(std::tolower(c)); });
  return name;
}

using Flags = std::span<const FlagSpec>;

std::unexpected<Error> unknown_flag(std::string_view name, Flags of_services) {
  const FlagSpec* const near = nearest_flag(name, of_services);
  return fail(ErrorCode::invalid, "unknown flag --" + std::string(name) +
                                      (near == nullptr ? "" : "; did you mean --" + near->name + "?") +
                                      " (`quorate serve --help-all` lists every flag)");
}

/// The name, and the known one that it resembles.
std::string unknown_key(std::string_view name, Flags of_services) {
  const FlagSpec* const near = nearest_flag(name, of_services);
  return std::string(name) + (near == nullptr ? "" : " (did you mean " + near->name + "?)");
}

Status apply(ParsedFlags& parsed, Flags of_services, std::string_view name, std::string_view value) {
  const FlagSpec* const flag = find_flag(name, of_services);
  if (flag == nullptr) {
    return unknown_flag(name, of_services);
  }
  if (value.empty()) {
    return {};
  }
  if (flag->effect == FlagEffect::acts) {
    return flag->set(parsed.options, value);
  }
  if (is_default(*flag, value)) {
    return {};
  }
  if (flag->effect == FlagEffect::refused) {
    return bad_value(name, value, flag->meaning);
  }
  parsed.without_effect.push_back(shown_flag(name, value) + " (" + flag->meaning + ")");
  return {};
}

struct Argument {
  std::string name;
  std::string value;
};

bool asks_for_help(std::string_view name) { return name == "help" || name == "h" || name == "help-all"; }

/// Parses "--name=value", "--name value", "-name value" and flags without a value.
Result<std::vector<Argument>> split_arguments(std::span<const std::string> arguments, Flags of_services) {
  std::vector<Argument> split;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    std::string_view word = arguments[i];
    if (!word.starts_with('-') || word == "-" || word == "--") {
      return fail(ErrorCode::invalid, "unexpected argument `" + arguments[i] + "`; flags look like --name=value");
    }
    word.remove_prefix(word.starts_with("--") ? 2 : 1);
    const std::size_t equals = word.find('=');
    if (equals != std::string_view::npos) {
      split.push_back({std::string(word.substr(0, equals)), std::string(word.substr(equals + 1))});
      continue;
    }
    Argument argument{std::string(word), "true"};
    const FlagSpec* const flag = find_flag(word, of_services);
    if (flag == nullptr && word != kFileFlag && !asks_for_help(word)) {
      return unknown_flag(word, of_services);
    }
    if (!asks_for_help(word) && (flag == nullptr || flag->form != FlagForm::boolean)) {
      if (i + 1 == arguments.size()) {
        return fail(ErrorCode::invalid, "--" + argument.name + " needs a value");
      }
      argument.value = arguments[++i];
    }
    split.push_back(std::move(argument));
  }
  return split;
}

/// Comes before everything else, so that all flags have priority over zoo.cfg.
Status apply_zookeeper_file(ParsedFlags& parsed, const std::string& path) {
  if (path.empty()) {
    return {};
  }
  const Result<std::string> java_flags = read_java_flags(path);
  QUORATE_TRY(java_flags);
  Result<std::vector<std::string>> idle = apply_zookeeper_config(path, *java_flags, parsed.options);
  if (!idle) {
    return std::unexpected(idle.error());
  }
  parsed.idle_zookeeper_settings = std::move(*idle);
  return {};
}

Status apply_file(ParsedFlags& parsed, Flags of_services) {
  const Result<std::vector<FileSetting>> settings = read_config_file(parsed.config_file);
  if (!settings) {
    return std::unexpected(settings.error());
  }
  const auto zookeeper = std::ranges::find(*settings, kZookeeperFlag, &FileSetting::flag);
  QUORATE_TRY(apply_zookeeper_file(parsed, zookeeper == settings->end() ? "" : zookeeper->value));
  for (const FileSetting& setting : *settings) {
    if (find_flag(setting.flag, of_services) == nullptr) {
      parsed.unknown_keys.push_back(unknown_key(setting.flag, of_services));
      continue;
    }
    if (const Status status = apply(parsed, of_services, setting.flag, setting.value); !status) {
      return fail(status.error().code, shown_flag(kFileFlag, parsed.config_file) + ": " + status.error().text);
    }
  }
  return {};
}

Status apply_variables(ParsedFlags& parsed, Flags of_services, const Variables& variables,
                       std::span<const Argument> arguments) {
  const auto is_overruled = [&](const FlagSpec* flag) {
    return std::ranges::any_of(arguments,
                               [&](const Argument& each) { return find_flag(each.name, of_services) == flag; });
  };
  for (const auto& [name, value] : variables) {
    const std::string flag_name = flag_of(name);
    const FlagSpec* const flag = find_flag(flag_name, of_services);
    if (flag == nullptr || variable_of(flag_name) != name) {
      if (name != kFileVariable) {
        parsed.unknown_variables.push_back(name);
      }
    } else if (!is_overruled(flag)) {
      if (const Status status = apply(parsed, of_services, flag_name, value); !status) {
        return fail(status.error().code, name + ": " + status.error().text);
      }
    }
  }
  return {};
}

}  // namespace

Variables etcd_variables(const char* const* environment) {
  Variables variables;
  for (; *environment != nullptr; ++environment) {
    const std::string_view entry = *environment;
    const std::size_t equals = entry.find('=');
    if (entry.starts_with(kVariablePrefix) && equals != std::string_view::npos) {
      variables.emplace(entry.substr(0, equals), entry.substr(equals + 1));
    }
  }
  return variables;
}

Result<ParsedFlags> parse_serve_flags(std::span<const std::string> arguments, const Variables& variables,
                                      Flags of_services) {
  ParsedFlags parsed;
  const Result<std::vector<Argument>> split = split_arguments(arguments, of_services);
  if (!split) {
    return std::unexpected(split.error());
  }
  if (const auto file = variables.find(kFileVariable); file != variables.end()) {
    parsed.config_file = file->second;
  }
  std::vector<Argument> flags;
  for (const Argument& argument : *split) {
    parsed.help = parsed.help || argument.name == "help" || argument.name == "h";
    parsed.help_all = parsed.help_all || argument.name == "help-all";
    if (argument.name == kFileFlag) {
      parsed.config_file = argument.value;
    } else if (!asks_for_help(argument.name)) {
      flags.push_back(argument);
    }
  }
  if (parsed.help || parsed.help_all) {
    return parsed;
  }
  if (!parsed.config_file.empty()) {
    for (const Argument& flag : flags) {
      parsed.overruled.push_back("--" + flag.name);
    }
    for (const auto& [name, value] : variables) {
      if (name != kFileVariable && find_flag(flag_of(name), of_services) != nullptr) {
        parsed.overruled.push_back(name);
      }
    }
    QUORATE_TRY(apply_file(parsed, of_services));
    return parsed;
  }
  const auto zookeeper = std::ranges::find(flags, kZookeeperFlag, &Argument::name);
  const auto variable = variables.find(kZookeeperVariable);
  QUORATE_TRY(apply_zookeeper_file(parsed, zookeeper != flags.end()      ? zookeeper->value
                                           : variable != variables.end() ? variable->second
                                                                         : ""));
  QUORATE_TRY(apply_variables(parsed, of_services, variables, flags));
  for (const Argument& flag : flags) {
    QUORATE_TRY(apply(parsed, of_services, flag.name, flag.value));
  }
  return parsed;
}

std::string serve_help(Flags of_services) {
  static constexpr std::array kShown = {"name",
                                        "data-dir",
                                        "listen-client-urls",
                                        "advertise-client-urls",
                                        "listen-peer-urls",
                                        "initial-advertise-peer-urls",
                                        "initial-cluster",
                                        "initial-cluster-token",
                                        "heartbeat-interval",
                                        "election-timeout",
                                        "quota-backend-bytes",
                                        "log-level"};
  std::string help =
      "quorate serve: one member of a cluster that speaks etcd's v3 API\n"
      "\n"
      "Without flags: a cluster of one on localhost:2379, data in default.quorate/.\n"
      "Flags, ETCD_* variables and the YAML file (--config-file) are etcd's.\n"
      "\n";
  const auto show = [&help](const FlagSpec& flag) {
    std::string line = "  --" + flag.name;
    line.resize(std::max<std::size_t>(line.size() + 1, 33), ' ');
    help += line + flag.meaning + "\n";
  };
  for (const char* name : kShown) {
    show(*find_flag(name));
  }
  std::ranges::for_each(of_services, show);
  help +=
      "\n"
      "  --help-all                     every flag with its default\n"
      "\n"
      "Three nodes on this machine, ready to try: quorate dev\n";
  return help;
}

std::string serve_help_all(Flags of_services) {
  std::string help;
  const auto add = [&help](FlagEffect effect, Flags flags = serve_flags()) {
    for (const FlagSpec& flag : flags) {
      if (flag.effect == effect) {
        help += "--" + flag.name + " (" + flag.default_text + ")\n    " + flag.meaning + "\n";
      }
    }
  };
  add(FlagEffect::acts, of_services);
  add(FlagEffect::acts);
  help += "--config-file\n    YAML file with flags as keys; all other flags and variables are then ignored\n";
  help += "\nAccepted without effect, since they only tune etcd:\n\n";
  add(FlagEffect::no_effect);
  help += "\nRefused, because ignoring them would cost security or data:\n\n";
  add(FlagEffect::refused);
  return help;
}

}  // namespace quorate::server
