#include "commands.h"

#include <algorithm>
#include <cstdio>
#include <span>
#include <string_view>

#include <sys/wait.h>
#include <unistd.h>

#include "base/text.h"
#include "bench/command.h"
#include "cluster/member_command.h"
#include "cluster/status_command.h"
#include "consensus/protocols/protocols.h"
#include "data/export_command.h"
#include "data/import_command.h"
#include "data/snapshot_command.h"
#include "dev/command.h"
#include "doctor/command.h"
#include "ui/command.h"
#include "paxos_command.h"
#include "products.h"
#include "range/command.h"
#include "server/command_line/command_line.h"
#include "server/command_line/completion.h"
#include "server/command_line/help.h"
#include "server/command_line/output.h"
#include "server/serve.h"
#include "simulator_program.h"

namespace quorate {
namespace {

int list_protocols(std::span<const std::string> args) {
  bool all = false;
  CLI::App app("lists the consensus protocols that serve etcd's API; the first is the default", "quorate protocols");
  app.add_flag("--all", all, "also the one that serves a register");
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  for (const consensus::Protocol* protocol : all ? protocols::all() : protocols::ordered()) {
    print_line(protocol->name());
  }
  return 0;
}

int version_command(std::span<const std::string> args) {
  CLI::App app("prints the version of this program", "quorate version");
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  print_line(server::version_text());
  return 0;
}

int completion_command(std::span<const std::string> args) {
  std::string shell;
  CLI::App app("prints a script with which a shell completes commands, flags and values", "quorate completion");
  app.add_option("SHELL", shell, "bash, zsh or fish")->required()->check(CLI::IsMember({"bash", "zsh", "fish"}));
  app.footer(
      "The Debian package installs all three. Without it, add one line to a file of your shell:\n"
      "~/.bashrc: `source <(quorate completion bash)`\n"
      "~/.zshrc, after compinit: `source <(quorate completion zsh)`\n"
      "~/.config/fish/config.fish: `quorate completion fish | source`");
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  print_line(trim(completion_script(shell), "\n"));
  return 0;
}

int manual_command(std::span<const std::string> args);

struct MainCommand {
  std::string_view name;
  int (*run)(std::span<const std::string> args);  ///< null: the simulator's program has it
  const char* summary;
};

constexpr MainCommand kMainCommands[] = {
    {"dev", dev::dev_main, "three nodes on this machine, ready to try and to break (start here)"},
    {"serve", [](std::span<const std::string> args) { return serve_command(args, ".quorate"); },
     "one member of a cluster; takes etcd's flags or a zoo.cfg"},
    {"status", status_command, "the state of all members, the leader, alarms and disks"},
    {"doctor", doctor_command, "problems of a cluster, or of the data of stopped members, and what to do"},
    {"ui", ui_command, "the page of a cluster in your browser, with your certificate"},
    {"member", member_command, "the members of a cluster, and how to change them, several at once"},
    {"range", range_cli::range_main, "the ranges for TiKV's clients: list, split, merge, move, drain a node, back up"},
    {"paxos", paxos_command, "keys that are written once, in a cluster with --consensus paxos"},
    {"snapshot", snapshot_command, "back up a running cluster, check a backup, restore it into a new cluster"},
    {"import", import_command, "take over the data of an etcd cluster or a ZooKeeper ensemble"},
    {"export", export_command, "give ZooKeeper's tree back to a ZooKeeper ensemble"},
    {"sim", nullptr, "simulate a whole cluster with faults; --serve has lessons for your browser"},
    {"explore", nullptr, "check every schedule of a small cluster"},
    {"bench", bench_command, "measure how long a client's requests take, and in which stage"},
    {"check-history", nullptr, "check a recorded history of what clients saw"},
    {"protocols", list_protocols, "list the consensus protocols"},
    {"completion", completion_command, "completion for bash, zsh or fish"},
    {"manual", manual_command, "write the manual pages of all commands"},
    {"version", version_command, "print the version"},
};

const MainCommand* find_main_command(std::string_view name) {
  const auto* found = std::ranges::find(kMainCommands, name == "--version" ? "version" : name, &MainCommand::name);
  return found == std::end(kMainCommands) ? nullptr : found;
}

Usage usage_of_quorate() {
  Usage usage{.name = "quorate",
              .summary = "consensus that you can run, in place of etcd or ZooKeeper, and watch",
              .notes =
                  "Quorate has Raft, Multi-Paxos, Basic Paxos and ZAB. One server has the APIs of etcd, ZooKeeper "
                  "and TiKV, so their clients and tools work with it.\n"
                  "Begin with `quorate dev`. `quorate COMMAND --help` tells more.",
              .needs_command = true};
  for (const MainCommand& command : kMainCommands) {
    usage.commands.push_back({.name = "quorate " + std::string(command.name), .summary = command.summary});
  }
  return usage;
}

/// The simulator's commands replace the process that runs them.
bool succeeds_in_child(const std::vector<std::string>& args) {
  const pid_t child = ::fork();
  if (child == 0) {
    ::_exit(run_quorate(args));
  }
  int status = 0;
  return child > 0 && ::waitpid(child, &status, 0) == child && status == 0;
}

int manual_command(std::span<const std::string> args) {
  std::string folder;
  CLI::App app("writes a manual page for each command; the packages have them already", "quorate manual");
  app.add_option("DIR", folder, "for example ~/.local/share/man/man1")->required();
  if (const std::optional<int> ended = parse_command_line(app, args)) {
    return *ended;
  }
  const std::string word(kManualCommand);
  // The overview comes first, because each command then replaces its short page by the whole one.
  const bool is_written = handle_usage_request(usage_of_quorate(), std::vector{word, folder}) == 0 &&
                          std::ranges::all_of(kMainCommands, [&](const MainCommand& command) {
                            return (command.run == nullptr && simulator_program().empty()) ||
                                   succeeds_in_child({std::string(command.name), word, folder});
                          });
  return is_written ? 0 : 1;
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

/// The advice for a command line that begins with a flag.
std::string hint_for_leading_flag(const std::vector<std::string>& args) {
  const std::string& flag = args.front();
  if (flag == "-v" || flag == "-V" || flag == "-version") {
    return "unknown flag `" + flag + "`; did you mean --version?";
  }
  const auto command = std::ranges::find_if(args, find_main_command);
  return command == args.end()
             ? "`" + flag + "` needs a command before it, such as `serve` to run a member or `status` to ask a cluster"
             : "the command comes before its flags, as in quorate " + *command + " " + flag;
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
    text = "unknown command `" + word + "`; for a cluster on this machine: quorate dev " + word;
  } else if (is_command_of_etcdctl(word)) {
    text = "`" + word + "` is a command of etcdctl, which works with Quorate: etcdctl " + word;
  }
  std::fprintf(stderr, "quorate: %s (`quorate --help` lists the commands)\n", text.c_str());
  return 2;
}

}  // namespace

int run_quorate(std::vector<std::string> args) {
  if (is_usage_query(args)) {
    if (args.size() == 2 || find_main_command(args[1]) == nullptr) {
      return handle_usage_request(usage_of_quorate(), args);
    }
    std::swap(args[0], args[1]);  // the command answers itself
  }
  if (!args.empty() && args[0] == "help") {
    args.erase(args.begin());
    args.emplace_back("--help");
  }
  if (args.empty() || args[0] == "--help" || args[0] == "-h" || args[0] == "help") {
    std::fputs(help_text(usage_of_quorate()).c_str(), args.empty() ? stderr : stdout);
    return args.empty() ? 2 : 0;
  }
  const MainCommand* const command = find_main_command(args[0]);
  if (command == nullptr) {
    return unknown_command(args);
  }
  return command->run == nullptr ? run_simulator(args) : command->run(std::span(args).subspan(1));
}

}  // namespace quorate
