#include "paxos_command.h"

#include <cstdio>
#include <optional>
#include <string_view>
#include <utility>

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

/// True if a node may have started Paxos for the request that failed with `error`.
bool may_have_started(const Error& error) {
  return error.code == ErrorCode::refused || error.code == ErrorCode::no_response;
}

/// Sends the request to one endpoint after the other, until one succeeds. The error of a node that is down does not
/// hide that of a node that got the request.
template <class Request>
auto ask_any_node(const RegisterOptions& options, Request request) {
  decltype(request(write_once::RegisterClient({}))) result = fail(ErrorCode::invalid, "no endpoint given");
  for (const std::string_view endpoint : split_items(options.endpoints)) {
    auto next = request(write_once::RegisterClient({std::string(endpoint)}));
    if (next) {
      return next;
    }
    if (!may_have_started(result.error())) {
      result = std::move(next);
    }
  }
  return result;
}

int propose(const RegisterOptions& options) {
  const Result<write_once::Decision> decision =
      ask_any_node(options, [&](write_once::RegisterClient node) { return node.propose(options.key, options.value); });
  if (!decision && may_have_started(decision.error())) {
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
  const Result<std::optional<std::string>> value =
      ask_any_node(options, [&](write_once::RegisterClient node) { return node.learn(options.key); });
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
