#include "dev/options.h"

#include <cstdio>
#include <utility>

#include "consensus/protocols/protocols.h"
#include "server/command_line/command_line.h"

namespace quorate::dev {
namespace {

struct NodeFlag {
  const char* name;
  std::string value;
};

/// Returns what is wrong with the flags, or an empty text.
std::string validate_flags(const std::string& command, const std::vector<NodeFlag>& flags) {
  for (const NodeFlag& flag : flags) {
    if (!flag.value.empty() && !command.empty() && command != "up") {
      return std::string(flag.name) + " is for a new cluster: quorate dev up " + flag.name + " " + flag.value;
    }
  }
  const std::string& consensus = flags.front().value;
  if (const std::string problem = protocols::validate_name(consensus); !consensus.empty() && !problem.empty()) {
    return "--consensus " + consensus + ": " + problem;
  }
  return {};
}

void add_start_flags(CLI::App& command, DevOptions& options, std::vector<NodeFlag>& flags) {
  command.add_option("--nodes", options.nodes, "3 to 9 nodes; if the cluster has fewer, new ones join it (default: 3)")
      ->check(CLI::Range(kMinNodes, kMaxNodes));
  command
      .add_option("--port", options.port,
                  "the first port of a new cluster; n1 gets N for etcd's clients and the page, N+1 for peers, N+2 for "
                  "ZooKeeper's clients, N+3 and N+4 for TiKV's; the lessons get N+5; n2 begins at N+10 (default: the "
                  "usual ports, or free ones)")
      ->check(CLI::Range(1024, 65'536 - static_cast<int>(kMaxNodes) * kPortsOfNode));
  add_consensus_flag(command, flags[0].value, "the protocol of a new cluster, which keeps it");
  command.add_option(flags[1].name, flags[1].value,
                     "in a new cluster with Paxos: how many nodes elect (default: a majority)");
  command.add_option(flags[2].name, flags[2].value,
                     "how many nodes decide; both quorums together are more than all nodes");
}

CLI::Option* add_node_names(CLI::App* command, DevOptions& options, const std::string& description) {
  return command->add_option("NODE", options.node_names, description)->type_name("n1|n2|n3");
}

void add_dev_commands(CLI::App& app, DevOptions& options, std::vector<NodeFlag>& flags) {
  add_start_flags(*app.add_subcommand("up", "start the nodes in the background; data of an earlier run is kept"),
                  options, flags);
  add_format_flag(*app.add_subcommand("status", "which nodes run, which one leads, and what is broken"),
                  options.format);
  app.add_subcommand("env", "variables for etcdctl: eval \"$(quorate dev env)\"");
  CLI::App* const logs = app.add_subcommand("logs", "print the logs of the nodes, merged by time");
  add_node_names(logs, options, "one node or several (default: all)");
  logs->add_flag("-f,--follow", options.follow, "keep printing new lines until Ctrl-C");
  CLI::App* const faults =
      app.add_subcommand("break", "kill the leader, cut links or slow a disk, and say what to watch");
  faults->require_subcommand(1);
  faults->add_subcommand("leader", "kill the leader with SIGKILL");
  add_node_names(faults->add_subcommand("link", "cut a node off from all others; clients still reach it"), options,
                 "one node or several (default: the leader)");
  add_node_names(faults->add_subcommand("disk", "make each write to a node's log slow"), options,
                 "one node or several (default: a follower)");
  app.add_subcommand("heal", "end all faults, and start the nodes that are down");
  add_node_names(app.add_subcommand("start", "start nodes again"), options, "such as n2")->required();
  add_node_names(app.add_subcommand("stop", "stop nodes with SIGTERM"), options, "such as n2")->required();
  app.add_subcommand("down", "stop all nodes, and keep their data");
  app.add_subcommand("reset", "stop all nodes, and delete their data")->add_flag("--yes", options.yes, "do not ask");
}

}  // namespace

std::optional<DevOptions> parse_dev_options(std::span<const std::string> args, int& exit_code) {
  DevOptions options;
  std::vector<NodeFlag> flags = {{"--consensus", ""}, {"--phase-1-quorum", ""}, {"--phase-2-quorum", ""}};
  CLI::App app("three nodes on this machine, real processes with data on disk", "quorate dev");
  app.require_subcommand(0, 1);
  app.fallthrough();
  app.add_option("--data-dir", options.directory,
                 "the cluster's folder: a new or an empty one, or one of an earlier run")
      ->capture_default_str();
  add_dev_commands(app, options, flags);
  // The next lines come after the commands, which would inherit them.
  app.footer("Without a command it starts the nodes here, and prints what changes. Ctrl-C ends them all.");
  app.option_defaults()->group(kFlagsWithoutCommand);
  add_start_flags(app, options, flags);
  const std::optional<int> ended = parse_command_line(app, args);
  if (ended) {
    exit_code = *ended;
    return std::nullopt;
  }
  if (!app.get_subcommands().empty()) {
    options.command = app.get_subcommands().front()->get_name();
  }
  if (options.command == "break") {
    options.fault = app.get_subcommand("break")->get_subcommands().front()->get_name();
  }
  std::string problem = validate_flags(options.command, flags);
  if (options.nodes != 0 && !options.command.empty() && options.command != "up") {
    problem = "--nodes is for a start: quorate dev up --nodes " + std::to_string(options.nodes);
  }
  if (options.port != 0 && !options.command.empty() && options.command != "up") {
    problem = "--port is for a new cluster: quorate dev up --port " + std::to_string(options.port);
  }
  if (problem.empty() && options.directory.empty()) {
    problem = "--data-dir needs the path of a folder";
  }
  if (!problem.empty()) {
    std::fprintf(stderr, "quorate dev: %s\n", problem.c_str());
    exit_code = 2;
    return std::nullopt;
  }
  for (const NodeFlag& flag : flags) {
    if (!flag.value.empty()) {
      options.node_flags.push_back(std::string(flag.name) + "=" + flag.value);
    }
  }
  return options;
}

}  // namespace quorate::dev
