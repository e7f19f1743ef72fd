#include "commands.h"

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <span>
#include <string_view>

#include <unistd.h>

#include "admin/member_command.h"
#include "admin/reload_command.h"
#include "admin/replica_command.h"
#include "admin/status_command.h"
#include "admin/top_command.h"
#include "admin/user_command.h"
#include "backup/command.h"
#include "backup/export_command.h"
#include "backup/snapshot_command.h"
#include "base/text.h"
#include "bench/command.h"
#include "consensus/protocols/protocols.h"
#include "data/import_command.h"
#include "data/migrate_command.h"
#include "dev/command.h"
#include "dev/simulator_program.h"
#include "doctor/command.h"
#include "paxos_command.h"
#include "products.h"
#include "range/command.h"
#include "server/command_line/command_line.h"
#include "server/command_line/completion.h"
#include "server/command_line/help.h"
#include "server/command_line/output.h"
#include "server/serve.h"
#include "space/command.h"
#include "ui/command.h"

namespace quorate {
namespace {

int protocol_command(std::span<const std::string> args) {
  CLI::App app("show the consensus protocols of this build", "quorate protocol");
  app.require_subcommand(1)->add_subcommand(
      "list",
      "list the values of --consensus; the first is the default, and paxos (Basic Paxos) serves only "
      "the write-once register");
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  for (const consensus::Protocol* protocol : protocols::all()) {
    print_line(protocol->name());
  }
  return 0;
}

int version_command(std::span<const std::string> args) {
  CLI::App app("print the version", "quorate version");
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  print_line(server::version_text());
  return 0;
}

int completion_command(std::span<const std::string> args) {
  std::string shell;
  CLI::App app("print a shell completion script", "quorate completion");
  app.add_option("SHELL", shell, "bash, zsh or fish")->required()->check(CLI::IsMember({"bash", "zsh", "fish"}));
  app.footer(
      "The Debian package installs all three scripts. If you installed Quorate another way, add the appropriate line "
      "to your shell's startup file:\n"
      "~/.bashrc: `source <(quorate completion bash)`\n"
      "~/.zshrc, after compinit: `source <(quorate completion zsh)`\n"
      "~/.config/fish/config.fish: `quorate completion fish | source`");
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  print_line(trim(completion_script(shell), "\n"));
  return 0;
}

int man_command(std::span<const std::string> args);

struct MainCommand {
  const char* group;
  std::string_view name;
  int (*run)(std::span<const std::string> args);
  const char* summary;
};

constexpr const char* kForNewUsers = "Commands for new users";
constexpr const char* kForOperators = "Commands for operators";
constexpr const char* kForMigrating = "Commands for users who come from etcd or ZooKeeper";
constexpr const char* kForDevelopers = "Commands for developers and students";
constexpr const char* kForEveryone = "Commands about this program";

/// Names follow docs/internals/design/code.md#the-grammar-of-commands.
constexpr MainCommand kMainCommands[] = {
    {kForNewUsers, "dev", dev::dev_main, "run a local three-node cluster and inject faults (start here)"},
    {kForOperators, "serve", [](std::span<const std::string> args) { return serve_command(args, ".quorate"); },
     "run a cluster member; accepts etcd flags or a zoo.cfg"},
    {kForOperators, "reload", reload_command, "make a running member reload its log level and allowed names"},
    {kForOperators, "status", status_command, "show the health of all members and services"},
    {kForOperators, "doctor", [](std::span<const std::string> args) { return doctor_command(args, source_commit()); },
     "diagnose a running cluster or the data directories of stopped members"},
    {kForOperators, "top", top_command, "show the clients, users and key prefixes that cause the most load"},
    {kForOperators, "usage", usage_command, "show what takes the space: keys, live bytes and history by prefix"},
    {kForOperators, "ui", ui_command, "serve the web UI locally, using your credentials"},
    {kForOperators, "member", member_command, "list, add, remove and promote members"},
    {kForOperators, "replica", replica_command, "check that the members have the same data"},
    {kForOperators, "user", user_command, "create etcd users from a file, or reset root's password"},
    {kForOperators, "range", range_cli::range_main, "list, split, merge and move TiKV ranges, and drain nodes"},
    {kForOperators, "backup", backup_cli::backup_main, "back up all services, once or continuously, and undo changes"},
    {kForOperators, "restore", backup_cli::restore_main, "create a cluster from a backup, at any point in time"},
    {kForMigrating, "migrate", follow::migrate_command, "follow a running etcd or ZooKeeper, and switch to Quorate"},
    {kForMigrating, "import", import_command, "import the data of a stopped etcd or ZooKeeper"},
    {kForMigrating, "export", export_command, "export the znode tree for migration to a ZooKeeper ensemble"},
    {kForMigrating, "snapshot", snapshot_command, "exchange snapshot files with etcd's tools"},
    {kForDevelopers, "sim", run_simulator, "simulate and model-check clusters, and serve the lessons and playground"},
    {kForDevelopers, "bench", bench_command, "measure request latency, broken down by stage"},
    {kForDevelopers, "paxos", paxos_command, "propose and read write-once keys in a cluster with --consensus paxos"},
    {kForDevelopers, "protocol", protocol_command, "list the consensus protocols"},
    {kForEveryone, "completion", completion_command, "print a completion script for bash, zsh or fish"},
    {kForEveryone, "man", man_command, "generate man pages for all commands"},
    {kForEveryone, "version", version_command, "print the version"},
};

const MainCommand* find_main_command(std::string_view name) {
  const auto* found = std::ranges::find(kMainCommands, name == "--version" ? "version" : name, &MainCommand::name);
  return found == std::end(kMainCommands) ? nullptr : found;
}

Usage usage_of_quorate() {
  Usage usage{.name = "quorate",
              .summary = "a replacement for etcd and ZooKeeper, and a sharded store for TiKV clients",
              .notes =
                  "Quorate implements Raft, Multi-Paxos, Basic Paxos and ZAB. One server provides the etcd, ZooKeeper "
                  "and TiKV APIs, so existing clients and tools work with it.\n"
                  "To get started, run `quorate dev`. For help on a command, run `quorate COMMAND --help`.",
              .needs_command = true};
  for (const MainCommand& command : kMainCommands) {
    usage.commands.push_back(
        {.name = "quorate " + std::string(command.name), .summary = command.summary, .group = command.group});
  }
  return usage;
}

int man_command(std::span<const std::string> args) {
  std::string folder;
  CLI::App app("generate man pages; the packages already include them", "quorate man");
  app.require_subcommand(1)
      ->add_subcommand("generate", "write a man page for each command")
      ->add_option("DIR", folder, "output directory, for example ~/.local/share/man/man1")
      ->required();
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  // Write the top-level man page first. That also writes a stub page for each command, which the command then
  // overwrites with its full page. The simulator comes last, because it replaces this process.
  const std::vector request{std::string(kManualCommand), folder};
  const auto fails = [&](const MainCommand& one) { return one.run != run_simulator && one.run(request) != 0; };
  if (handle_usage_request(usage_of_quorate(), request) != 0 || std::ranges::any_of(kMainCommands, fails)) {
    return 1;
  }
  return simulator_program().empty() ? 0 : run_simulator(request);
}

bool is_command_of_etcdctl(const std::string& word) {
  static constexpr std::string_view kTheirs[] = {"get",    "put",      "del",   "txn",        "watch",
                                                 "lease",  "endpoint", "alarm", "compact",    "compaction",
                                                 "defrag", "lock",     "elect", "move-leader"};
  return std::ranges::find(kTheirs, word) != std::end(kTheirs);
}

bool is_command_of_dev(const std::string& word) {
  static constexpr std::string_view kOfDev[] = {"up", "down", "start", "stop", "env", "reset", "break", "heal", "logs"};
  return std::ranges::find(kOfDev, word) != std::end(kOfDev);
}

/// Returns the error hint for a command line that starts with a flag instead of a command.
std::string hint_for_leading_flag(const std::vector<std::string>& args) {
  const std::string& flag = args.front();
  if (flag == "-v" || flag == "-V" || flag == "-version") {
    return "unknown flag `" + flag + "`; did you mean --version?";
  }
  const auto command = std::ranges::find_if(args, find_main_command);
  if (command == args.end()) {
    return "`" + flag + "` requires a command, such as `serve` to run a member or `status` to query a cluster";
  }
  std::vector<std::string> reordered(command, args.end());
  reordered.insert(reordered.end(), args.begin(), command);
  std::string hint = "the command must come before its flags, as in quorate";
  for (const std::string& arg : reordered) {
    hint += " " + arg;
  }
  return hint;
}

int unknown_command(const std::vector<std::string>& args) {
  const std::string& word = args.front();
  std::vector<std::string> names{"help"};
  for (const MainCommand& command : kMainCommands) {
    names.emplace_back(command.name);
  }
  const std::string near = nearest_name(word, names);
  std::string text = "unknown command `" + word + "`" + (near.empty() ? "" : "; did you mean `" + near + "`?");
  if (word.starts_with('-')) {
    text = hint_for_leading_flag(args);
  } else if (const std::string command = serve_command_for_file(word); !command.empty()) {
    text = "unknown command `" + word + "`; to run a member with this file: " + command;
  } else if (is_command_of_dev(word)) {
    text = "unknown command `" + word + "`; for a local cluster, use: quorate dev " + word;
  } else if (is_command_of_etcdctl(word)) {
    text = "`" + word + "` is an etcdctl command, and etcdctl works with Quorate: etcdctl " + word;
  }
  print_format(stderr, "quorate: %s (`quorate --help` lists the commands)\n", text.c_str());
  return 2;
}

}  // namespace

int run_quorate(std::vector<std::string> args) {
  if (::getpid() == 1) {  // the first process of a container ignores signals that have no handler
    std::signal(SIGTERM, [](int signal) { std::_Exit(128 + signal); });
  }
  if (is_usage_query(args)) {
    if (args.size() == 2 || find_main_command(args[1]) == nullptr) {
      return handle_usage_request(usage_of_quorate(), args);
    }
    std::swap(args[0], args[1]);  // put the subcommand first, so that it handles the completion or man page request
  }
  if (!args.empty() && args[0] == "help") {
    args.erase(args.begin());
    args.emplace_back("--help");
  }
  if (args.empty() || args[0] == "--help" || args[0] == "-h" || args[0] == "help") {
    print_text(help_text(usage_of_quorate()), args.empty() ? stderr : stdout);
    return args.empty() ? 2 : 0;
  }
  const MainCommand* const command = find_main_command(args[0]);
  return command == nullptr ? unknown_command(args) : command->run(std::span(args).subspan(1));
}

}  // namespace quorate
