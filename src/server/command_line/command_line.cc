#include "server/command_line/command_line.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <system_error>

#include <unistd.h>

#include "base/text.h"
#include "env/posix/address.h"
#include "env/posix/input/text_file.h"
#include "server/command_line/help.h"
#include "server/command_line/output.h"
#include "server/config/flag.h"

namespace quorate {
namespace {

std::vector<std::string> names_of_subcommands(const CLI::App& app) {
  std::vector<std::string> names;
  for (const CLI::App* command : app.get_subcommands([](const CLI::App* one) { return !one->get_group().empty(); })) {
    names.push_back(command->get_name());
  }
  return names;
}

/// The flags of the command and of its parent commands, which are accepted too.
std::vector<std::string> names_of_flags(const CLI::App* app) {
  std::vector<std::string> names;
  for (; app != nullptr; app = app->get_parent()) {
    for (const CLI::Option* option : app->get_options([](const CLI::Option*) { return true; })) {
      for (const std::string& name : option->get_lnames()) {
        names.push_back("--" + name);
      }
    }
  }
  return names;
}

std::string known_commands(const std::vector<std::string>& names) {
  return names.size() == 1 ? "the only command is " + names.front() : "available commands: " + list_of_names(names);
}

std::string unexpected_word(const CLI::App& command, const std::string& word) {
  if (word.empty()) {
    return "unexpected empty argument; is a shell variable unset?";
  }
  const std::string shown = "`" + word + "`";
  if (word.starts_with('-')) {
    const std::string near = nearest_name(word.substr(0, word.find('=')), names_of_flags(&command));
    return "unknown flag " + shown + (near.empty() ? "" : "; did you mean " + near + "?");
  }
  const std::vector<std::string> commands = names_of_subcommands(command);
  if (commands.empty()) {
    return "unexpected argument " + shown;
  }
  const std::string near = nearest_name(word, commands);
  return "unknown command " + shown +
         (near.empty() ? "; " + known_commands(commands) : "; did you mean `" + near + "`?");
}

/// Rewords CLI11's errors for invalid values, such as "--flag: Value 0 not in range 1 to 9" and "--flag: x not in
/// {a,b}".
std::string wrong_value(const std::string& text) {
  const std::size_t colon = text.find(": ");
  const std::size_t begin = text.find("not in ");
  if (colon == std::string::npos || begin == std::string::npos || begin < colon + 3) {
    return text;
  }
  constexpr std::string_view kValue = "Value ";
  std::string value = text.substr(colon + 2, begin - colon - 3);
  value = value.starts_with(kValue) ? value.substr(kValue.size()) : value;
  std::string expected = text.substr(begin + 7);
  if (expected.starts_with("range ")) {
    expected = "a number from " + expected.substr(6);
  } else {
    std::erase_if(expected, [](char c) { return c == '{' || c == '}'; });
    for (std::size_t comma = expected.find(','); comma != std::string::npos; comma = expected.find(',', comma + 4)) {
      expected.replace(comma, 1, " or ");
    }
  }
  return text.substr(0, colon) + " " + value + ": must be " + expected;
}

/// Replaces CLI11's error message with a clearer one where possible.
std::string describe_mistake(const CLI::App& command, const CLI::ParseError& error,
                             const std::vector<std::string>& unexpected) {
  if (!unexpected.empty()) {
    return unexpected_word(command, unexpected.front());
  }
  const std::string text = error.what();
  if (error.get_name() == "RequiredError") {
    const std::string what = text.substr(0, text.find(" is required"));
    return what == "A subcommand" ? "missing command; " + known_commands(names_of_subcommands(command))
                                  : what + " is missing";
  }
  if (error.get_name() == "ArgumentMismatch") {
    return text.substr(0, text.find(':')) + " needs a value";
  }
  constexpr std::string_view kNoNumber = "Could not convert: ";
  if (text.starts_with(kNoNumber)) {
    std::string assignment = text.substr(kNoNumber.size());  // "--flag = value"
    if (const std::size_t equals = assignment.find(" = "); equals != std::string::npos) {
      assignment.replace(equals, 3, " ");
    }
    return assignment + ": must be a number";
  }
  return wrong_value(text);
}

/// Prompts for a password. Fails if stdin is not a terminal.
std::string prompt_for_password(const std::string& user) {
  const char* const typed = ::isatty(STDIN_FILENO) == 0 ? nullptr : ::getpass(("Password for " + user + ": ").c_str());
  if (typed == nullptr) {
    throw CLI::ValidationError("--user " + user, "missing password; use --user " + shell_word(user + ":PASSWORD") +
                                                     ", --password, or ETCDCTL_PASSWORD");
  }
  return typed;
}

/// As in etcdctl, `user` is NAME:PASSWORD unless --password is given.
std::shared_ptr<client::Login> make_login(const std::string& user, const std::string& password) {
  if (user.empty()) {
    if (!password.empty()) {
      throw CLI::ValidationError("--password", "requires --user NAME");
    }
    return nullptr;
  }
  if (!password.empty()) {
    // It often comes from the same Kubernetes Secret that `quorate user apply` reads as a file.
    const std::string text = posix::normalize_text(password).value_or(password);
    const std::string_view lines = trim(text, "\n");
    return std::make_shared<client::Login>(user, std::string(lines.substr(0, lines.find('\n'))));
  }
  const std::size_t colon = user.find(':');
  const std::string name = user.substr(0, colon);
  return std::make_shared<client::Login>(
      name, colon == std::string::npos ? prompt_for_password(name) : user.substr(colon + 1));
}

/// Returns the placeholder for an option's value in the help text: "N" for CLI11's type "INT:INT in [1 - 3600]", or
/// "simple|json" for "TEXT:{simple,json}". Types set by type_name() are kept.
std::string value_of_option(const CLI::Option& option, const std::string& name) {
  const std::string type = option.get_type_name();
  if (const std::size_t list = type.find('{'); list != std::string::npos) {
    return join(split(std::string_view(type).substr(list + 1, type.find('}') - list - 1), ','), "|");
  }
  const std::string kind = type.substr(0, type.find(':'));
  if (kind == "TEXT") {
    return name.starts_with('-') ? value_of_flag(name) : name;
  }
  return kind == "INT" || kind == "UINT" || kind == "FLOAT" ? "N" : type;
}

Parameter parameter_of(const CLI::Option& option, const std::string& name) {
  return {.name = name,
          .letter = option.get_snames().empty() ? "" : "-" + option.get_snames().front(),
          .value = option.get_items_expected_max() == 0 ? "" : value_of_option(option, name),
          .description = option.get_description(),
          .default_text = std::string(trim(option.get_default_str(), "[]")),
          .variable = option.get_envname(),
          .group = option.get_group() == "Options" ? "Flags" : option.get_group(),
          .is_required = option.get_required() && option.get_positional() != name.starts_with('-'),
          .repeats = option.get_items_expected_max() > 1};
}

Usage usage_of_app(const CLI::App& app, const Usage* parent = nullptr) {
  Usage usage{.name = (parent == nullptr ? "" : parent->name + " ") + app.get_name(),
              .summary = app.get_description(),
              .notes = app.get_footer(),
              .needs_command = app.get_require_subcommand_min() > 0};
  for (const CLI::Option* option : app.get_options()) {
    if (option->get_positional()) {
      usage.arguments.push_back(parameter_of(*option, option->get_name(true)));
    }
    if (option->nonpositional() && option != app.get_help_ptr() && !option->get_group().empty()) {
      usage.flags.push_back(parameter_of(*option, "--" + option->get_lnames().front()));
    }
  }
  if (parent != nullptr && app.get_fallthrough()) {
    for (Parameter flag : parent->flags) {
      if (flag.group != kFlagsWithoutCommand) {
        flag.group = flag.group == "Flags" ? "Common flags" : flag.group;
        usage.flags.push_back(std::move(flag));
      }
    }
  }
  for (const CLI::App* command : app.get_subcommands([](const CLI::App* one) { return !one->get_group().empty(); })) {
    usage.commands.push_back(usage_of_app(*command, &usage));
  }
  return usage;
}

/// The usage of the subcommand that the user typed.
Usage usage_of_typed(const CLI::App& app, const Usage* parent = nullptr) {
  const Usage usage = usage_of_app(app, parent);
  return app.get_subcommands().empty() ? usage : usage_of_typed(*app.get_subcommands().front(), &usage);
}

/// CLI11 also reads the variables of subcommands that were not typed. They would overwrite the typed one's flags.
void ignore_variables_of_others(CLI::App& app, const CLI::App* typed) {
  for (CLI::App* other :
       app.get_subcommands([typed](CLI::App* one) { return one != typed && !one->get_name().empty(); })) {
    for (CLI::Option* option : other->get_options()) {
      option->envname("");
    }
  }
}

void add_rules_to_options(CLI::App& app) {
  for (CLI::Option* option : app.get_options([](CLI::Option* one) { return one->get_items_expected_max() > 0; })) {
    add_argument_rules(*option, value_of_option(*option, option->get_name(option->get_positional())));
  }
  for (CLI::App* command : app.get_subcommands([](CLI::App*) { return true; })) {
    add_rules_to_options(*command);
  }
}

}  // namespace

CLI::Validator above_zero() {
  const auto check = [](std::string& value) {
    double number = 0;
    const char* const end = value.data() + value.size();
    const auto [parsed, error] = std::from_chars(value.data(), end, number);
    return error == std::errc() && parsed == end && number > 0 ? std::string()
                                                               : "`" + value + "` must be a number greater than 0";
  };
  return CLI::Validator(check, "");
}

void add_format_flag(CLI::App& command, std::string& format) {
  command.add_option("-w,--write-out", format, "set the output format; table is an alias for simple")
      ->default_str("simple")
      ->check(CLI::IsMember({"simple", "table", "json"}));
  command.add_flag_callback("--json", [&format] { format = "json"; })->group("");
}

void add_accept_lost_writes_flag(CLI::App& command, bool& is_accepted) {
  command
      .add_option_function<std::string>(
          "--accept", [&is_accepted](const std::string&) { is_accepted = true; },
          "save even without a quorum, although acknowledged writes may then be missing")
      ->check(CLI::IsMember({"lost-writes"}));
}

CLI::Option* add_consensus_flag(CLI::App& command, std::string& protocol, const std::string& description) {
  return command.add_option("--consensus,--protocol", protocol, description);
}

std::string with_loopback_host(const std::string& address) {
  const std::optional<std::uint16_t> port = parse_number<std::uint16_t>(address);
  return port ? posix::loopback(*port).text() : address;
}

std::string default_endpoint() { return posix::loopback(2379).text(); }

void add_security_flags(CLI::App& command, client::Security& security) {
  command.option_defaults()->group("Connection flags");
  command.add_option("--cacert", security.ca_file, "verify server certificates using this CA bundle (PEM)")
      ->type_name("FILE")
      ->envname("ETCDCTL_CACERT");
  command.add_option("--cert", security.cert_file, "identify the client using this TLS certificate (PEM)")
      ->type_name("FILE")
      ->envname("ETCDCTL_CERT");
  command.add_option("--key", security.key_file, "private key for --cert")->type_name("FILE")->envname("ETCDCTL_KEY");
  command
      .add_flag("--insecure-transport", security.insecure_transport,
                "use plaintext for endpoints without https://, unless --cacert or --cert is set")
      ->envname("ETCDCTL_INSECURE_TRANSPORT")
      ->default_str("true");
  command.add_flag("--insecure-skip-tls-verify", security.skip_verify, "skip server certificate verification")
      ->envname("ETCDCTL_INSECURE_SKIP_TLS_VERIFY");
  const auto user = std::make_shared<std::string>();
  const auto password = std::make_shared<std::string>();
  command.add_option("--user", *user, "user for authentication: NAME or NAME:PASSWORD")
      ->type_name("NAME")
      ->check(may_be_empty())  // as in etcdctl
      ->envname("ETCDCTL_USER");
  command
      .add_option("--password", *password,
                  "password for --user; prefer ETCDCTL_PASSWORD, since flags are visible to other local users")
      ->type_name("PASSWORD")
      ->check(may_be_empty())
      ->envname("ETCDCTL_PASSWORD");
  command.option_defaults()->group("Options");
  command.final_callback([user, password, &security] { security.login = make_login(*user, *password); });
}

void add_endpoints_flag(CLI::App& command, std::string& endpoints) {
  command.add_option("--endpoints", endpoints, "client endpoints of one or more members")
      ->envname("ETCDCTL_ENDPOINTS")
      ->capture_default_str();
}

void add_cluster_flags(CLI::App& command, std::string& endpoints, client::Security& security) {
  add_endpoints_flag(command, endpoints);
  add_security_flags(command, security);
}

void add_seconds_flag(CLI::App& command, const std::string& name, int& seconds, const std::string& description,
                      int min) {
  command.add_option(name, seconds, description)
      ->capture_default_str()
      ->transform(whole_seconds())
      ->check(CLI::Range(min, 86'400));
}

std::string nearest_name(std::string_view word, const std::vector<std::string>& names) {
  std::size_t fewest = server::max_typo_distance(word) + 1;
  std::string nearest;
  for (const std::string& name : names) {
    // A prefix of at least four characters, such as "--endpoint" for "--endpoints", counts as a distance of 1.
    const std::size_t apart = word.size() > 3 && name.starts_with(word) ? 1 : server::edit_distance(word, name);
    if (apart < fewest) {
      fewest = apart;
      nearest = name;
    }
  }
  return nearest;
}

std::optional<int> parse_command_line(CLI::App& app, std::span<const std::string> args) {
  if (is_usage_query(args)) {
    return handle_usage_request(usage_of_app(app), args);
  }
  for (CLI::App* command : app.get_subcommands([](CLI::App* one) { return !one->get_name().empty(); })) {
    command->preparse_callback([&app, command](std::size_t) { ignore_variables_of_others(app, command); });
  }
  add_rules_to_options(app);
  std::vector<std::string> reversed = separate_empty_values(args);
  std::ranges::reverse(reversed);
  try {
    app.parse(reversed);
    check_no_variable_is_empty(app);
    return std::nullopt;
  } catch (const CLI::Success&) {
    std::fputs(help_text(usage_of_typed(app)).c_str(), stdout);
    return 0;
  } catch (const CLI::ParseError& error) {
    const CLI::App* command = &app;
    std::string name = app.get_name();
    while (!command->get_subcommands().empty()) {
      command = command->get_subcommands().front();
      name += " " + command->get_name();
    }
    return print_error(name, describe_mistake(*command, error, app.remaining(true)) + " (see `" + name + " --help`)",
                       2);
  }
}

}  // namespace quorate
