#include "products.h"

#include <cstdio>
#include <utility>

#include "base/quoting.h"
#include "base/text.h"
#include "etcd/hosting/product.h"
#include "ranges/hosting/product.h"
#include "register/hosting/product.h"
#include "server/command_line/output.h"
#include "server/command_line/usage.h"
#include "server/config/flag_parser.h"
#include "server/serve.h"
#include "ui/command.h"
#include "zookeeper/hosting/product.h"

namespace quorate {
namespace {

server::OwnedProducts make_products() {
  ranges::RangesProducts ranges = ranges::make_ranges_products();
  server::OwnedProducts products;
  products.push_back(etcd::make_etcd_product(make_web_ui));
  products.push_back(zookeeper::make_zookeeper_product());
  products.push_back(std::move(ranges.raw));
  products.push_back(std::move(ranges.transactional));
  products.push_back(write_once::make_register_product());
  return products;
}

std::string value_of_server_flag(const server::Flag& flag) {
  if (flag.type == server::FlagType::duration || flag.type == server::FlagType::boolean) {
    return flag.type == server::FlagType::duration ? "DURATION" : "";
  }
  if (!flag.choices.empty()) {
    return join(flag.choices, "|");
  }
  return parse_number(flag.default_text) ? "N" : value_of_flag("--" + flag.name);
}

Usage usage_of_serve(const server::Program& program) {
  Usage usage{
      .name = "quorate serve",
      .summary = "run a cluster member that serves the etcd, ZooKeeper and TiKV APIs",
      .notes =
          "Without flags, it runs a single-member cluster on localhost:2379 and stores its data in default.quorate/. "
          "The `etcd` binary is an alias for this command. With `--zookeeper-config`, it replaces a ZooKeeper "
          "server.\n"
          "Each flag can also be set as an environment variable, such as `ETCD_DATA_DIR`, or in the configuration "
          "file. `--help-all` also lists the etcd flags that are ignored or rejected.\n"
          "The Debian package starts a member with the settings in /etc/default/quorate, and stores its data in "
          "/var/lib/quorate.\n"
          "The exit code is 0 after a graceful stop, 1 if the member cannot continue, and 2 for invalid flags.",
      .flags = {{.name = "--config-file", .value = "FILE", .description = std::string(server::kConfigFileHelp)},
                {.name = "--check", .description = std::string(server::kCheckHelp)},
                {.name = "--help-all", .description = "list all flags with their defaults"}}};
  server::ServerOptions options;
  for (const server::Flag& flag : server::flags_of_program(program, options)) {
    if (flag.effect == server::FlagEffect::supported) {
      usage.flags.push_back({.name = "--" + flag.name,
                             .value = value_of_server_flag(flag),
                             .description = flag.description,
                             .default_text = flag.default_text,
                             .group = flag.is_common ? "Flags" : "More flags"});
    }
  }
  return usage;
}

/// Detects a configuration file given as a positional argument, and returns the correct command line for it (see
/// serve_command_for_file()). Empty if there is no such argument.
std::string correct_bare_file(std::span<const std::string> arguments) {
  bool may_be_value = false;
  for (const std::string& word : arguments) {
    if (std::string command = serve_command_for_file(word); !may_be_value && !command.empty()) {
      return command;
    }
    may_be_value = word.starts_with('-') && !word.contains('=');
  }
  return {};
}

}  // namespace

std::string serve_command_for_file(const std::string& word) {
  const bool is_yaml = word.ends_with(".yaml") || word.ends_with(".yml");
  if (word.starts_with('-') || !(is_yaml || word.ends_with(".cfg"))) {
    return {};
  }
  return (is_yaml ? "quorate serve --config-file=" : "quorate serve --zookeeper-config=") + shell_word(word);
}

int serve_command(std::span<const std::string> arguments, std::string_view data_suffix) {
  const server::OwnedProducts products = make_products();
  const server::Program program{
      .products = server::pointers_to(products),
      .make_products = make_products,
      .variable_prefix = "ETCD_",
      .data_suffix = data_suffix,
      .help_head =
          "quorate serve: run a cluster member that serves the etcd, ZooKeeper and TiKV APIs\n\n"
          "Without flags, it runs a single-member cluster on localhost:2379 with its data in default.quorate/.\n"
          "It accepts etcd's flags, ETCD_* environment variables and YAML file (--config-file).\n\n",
      .help_foot =
          "\n"
          "To replace a ZooKeeper server: quorate serve --zookeeper-config=zoo.cfg\n"
          "To try a local three-node cluster: quorate dev\n",
      .commit = source_commit()};
  if (is_usage_query(arguments)) {
    return handle_usage_request(usage_of_serve(program), arguments);
  }
  if (const std::string command = correct_bare_file(arguments); !command.empty()) {
    print_format(stderr, "quorate: pass the configuration file with its flag: %s\n", command.c_str());
    return 2;
  }
  return server::serve_main(program, arguments);
}

}  // namespace quorate
