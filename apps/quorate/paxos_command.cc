#include "paxos_command.h"

#include <cstdio>
#include <optional>
#include <string_view>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "register/client/client.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate {
namespace {

constexpr std::string_view kRegisterCommand = "quorate paxos";

struct RegisterOptions {
  std::string endpoints = default_endpoint();
  std::string key;
  std::string value;
};

write_once::RegisterClient client_for(const RegisterOptions& options) {
  const std::vector<std::string_view> endpoints = split_items(options.endpoints);
  return write_once::RegisterClient({endpoints.begin(), endpoints.end()});
}

int propose(const RegisterOptions& options) {
  const Result<write_once::Decision> decision = client_for(options).propose(options.key, options.value);
  if (!decision) {
    return print_error(kRegisterCommand, decision.error().text);
  }
  print_line(decision->value);
  if (!decision->is_yours) {
    std::fprintf(stderr, "quorate paxos: `%s` was already decided; its value, printed above, never changes\n",
                 options.key.c_str());
  }
  return decision->is_yours ? 0 : 3;
}

int learn(const RegisterOptions& options) {
  const Result<std::optional<std::string>> value = client_for(options).learn(options.key);
  if (!value) {
    return print_error(kRegisterCommand, value.error().text);
  }
  if (!value->has_value()) {
    return print_error(kRegisterCommand, "`" + options.key + "` is not decided");
  }
  print_line(**value);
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
    verb->add_option("KEY", options.key, "the key, 1 to 4,096 bytes")->required();
    add_endpoints_flag(*verb, options.endpoints);
  }
  proposing->add_option("VALUE", options.value, "the value, at most 1.5 MiB")->required();
  if (const std::optional<int> ended = parse_command_line(app, arguments)) {
    return *ended;
  }
  return proposing->parsed() ? propose(options) : learn(options);
}

}  // namespace quorate
