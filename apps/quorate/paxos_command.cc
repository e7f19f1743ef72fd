#include "paxos_command.h"

#include <cstdio>
#include <optional>
#include <string_view>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "register/client/client.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate {
namespace {

constexpr std::string_view kRegisterCommand = "quorate paxos";
constexpr std::size_t kMaxRegisterKeyBytes = 4096;

struct RegisterOptions {
  std::string endpoints = default_endpoint();
  std::string key;
  std::string value;
};

write_once::RegisterClient client_of(const RegisterOptions& options) {
  return write_once::RegisterClient(copies_of(split_items(options.endpoints)));
}

int propose(const RegisterOptions& options) {
  const Result<write_once::Decision> decision = client_of(options).propose(options.key, options.value);
  if (!decision && client::may_have_started(decision.error())) {
    return print_error(kRegisterCommand,
                       "the outcome is unknown: " + decision.error().text + ". Repeat the command to settle it");
  }
  if (!decision) {
    return print_error(kRegisterCommand, decision.error().text);
  }
  print_data(decision->value);
  if (!decision->is_yours) {
    std::fflush(stdout);
    print_format(stderr, "quorate paxos: `%s` was already decided; its value, printed above, never changes\n",
                 options.key.c_str());
  }
  return decision->is_yours ? 0 : 3;
}

int learn(const RegisterOptions& options) {
  const Result<std::optional<std::string>> value = client_of(options).learn(options.key);
  if (!value) {
    return print_error(kRegisterCommand, value.error().text);
  }
  if (!value->has_value()) {
    return print_error(kRegisterCommand, "`" + options.key + "` is not decided");
  }
  print_data(**value);
  return 0;
}

}  // namespace

int paxos_command(std::span<const std::string> arguments) {
  RegisterOptions options;
  CLI::App app("propose and read write-once keys in a Basic Paxos cluster", "quorate paxos");
  app.require_subcommand(1);
  CLI::App* const proposing = app.add_subcommand("propose",
                                                 "propose VALUE for KEY and print the decided value; exits with 3 if "
                                                 "another value was decided");
  CLI::App* const learning =
      app.add_subcommand("learn", "print the decided value of KEY; exits with 1 if there is none");
  for (CLI::App* const verb : {proposing, learning}) {
    verb->add_option("KEY", options.key, "the key, 1 to 4,096 bytes")->required()->check([](const std::string& key) {
      return key.empty() || key.size() > kMaxRegisterKeyBytes ? "must have 1 to 4,096 bytes" : "";
    });
    add_endpoints_flag(*verb, options.endpoints);
  }
  proposing->add_option("VALUE", options.value, "the value, at most 1.5 MiB")->required()->check(may_be_empty());
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  return proposing->parsed() ? propose(options) : learn(options);
}

}  // namespace quorate
