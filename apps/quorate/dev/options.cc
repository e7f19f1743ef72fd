#include "dev/options.h"

#include <cstdio>

#include "consensus/protocols/protocols.h"
#include "server/command_line/command_line.h"
#include "server/command_line/output.h"

namespace quorate::dev {
namespace {

struct NodeFlag {
  const char* name;
  std::string value;
};

/// Returns an error message, or an empty string if the flags are valid.
std::string validate_flags(const std::string& command, const std::vector<NodeFlag>& flags) {
  for (const NodeFlag& flag : flags) {
    if (!flag.value.empty() && !command.empty() && command != "up") {
      return std::string(flag.name) + " applies only to a new cluster: quorate dev up " + flag.name + " " + flag.value;
    }
  }
  const std::string& consensus = flags.front().value;
  if (const std::string problem = protocols::validate_name(consensus); !consensus.empty() && !problem.empty()) {
    return "--consensus " + consensus + ": " + problem;
  }
  return {};
}

void add_start_flags(CLI::App& command, DevOptions& options, std::vector<NodeFlag>& flags) {
  command
      .add_option("--nodes", options.nodes,
                  "number of nodes, 3 to 9; adds nodes to an existing cluster if needed (default: 3)")
      ->check(CLI::Range(kMinNodes, kMaxNodes));
  command
      .add_option("--hosts", options.hosts,
                  "label the nodes of a new cluster as if they shared this many machines; the replicas of each range "
                  "are spread over these hosts (default: no labels)")
      ->check(CLI::Range(std::size_t{1}, kMaxNodes));
  command
      .add_option("--port", options.port,
                  "base port for a new cluster: n1 uses N for etcd clients and the web UI, N+1 for peers, N+2 for "
                  "ZooKeeper clients, and N+3 and N+4 for TiKV clients; the playground uses N+5; n2 starts at N+10 "
                  "(default: the standard ports, or free ones)")
      ->check(CLI::Range(1024, 65'536 - static_cast<int>(kMaxNodes) * kPortsOfNode));
  command.add_flag("--etcd-only", options.etcd_only,
                   "a new cluster serves only the etcd API, with one consensus group; added nodes stay learners until "
                   "you promote them");
  add_consensus_flag(command, flags[0].value, "consensus protocol for a new cluster; cannot be changed later");
  command.add_option(flags[1].name, flags[1].value,
                     "election quorum size for a new Paxos cluster (default: a majority)");
  command.add_option(flags[2].name, flags[2].value,
                     "commit quorum size; the sum of the two quorum sizes must exceed the number of nodes");
}

CLI::Option* add_node_names(CLI::App* command, DevOptions& options, const std::string& description) {
  return command->add_option("NODE", options.node_names, description)->type_name("n1|n2|n3");
}

void add_dev_commands(CLI::App& app, DevOptions& options, std::vector<NodeFlag>& flags) {
  add_start_flags(*app.add_subcommand("up", "start the nodes in the background, reusing any existing data"), options,
                  flags);
  add_format_flag(*app.add_subcommand("status", "show each node's role and any active faults"), options.format);
  app.add_subcommand("env", "print environment variables for etcdctl: eval \"$(quorate dev env)\"");
  CLI::App* const logs = app.add_subcommand("logs", "print the nodes' logs, merged in chronological order");
  add_node_names(logs, options, "nodes to show (default: all)");
  logs->add_flag("-f,--follow", options.follow, "stream new log lines until interrupted");
  CLI::App* const faults =
      app.add_subcommand("break", "inject a fault: kill the leader, partition a node or slow down a disk");
  faults->require_subcommand(1);
  faults->add_subcommand("leader", "kill the leader with SIGKILL");
  add_node_names(faults->add_subcommand("link", "partition a node from its peers; clients can still reach it"), options,
                 "nodes to partition (default: the leader)");
  add_node_names(faults->add_subcommand("disk", "delay every write to a node's WAL"), options,
                 "nodes to slow down (default: a follower)");
  app.add_subcommand("heal", "clear all faults and restart any nodes that are down");
  add_node_names(app.add_subcommand("start", "start stopped nodes"), options, "node name, such as n2")->required();
  add_node_names(app.add_subcommand("stop", "stop nodes with SIGTERM"), options, "node name, such as n2")->required();
  app.add_subcommand("down", "stop all nodes but keep their data");
  app.add_subcommand("reset", "stop all nodes and delete their data")
      ->add_flag("--yes", options.yes, "skip confirmation");
}

}  // namespace

std::optional<DevOptions> parse_dev_options(std::span<const std::string> args, int& exit_code) {
  DevOptions options;
  std::vector<NodeFlag> flags = {{"--consensus", ""}, {"--phase-1-quorum", ""}, {"--phase-2-quorum", ""}};
  CLI::App app("run a local three-node cluster, with one process per node and data stored on disk", "quorate dev");
  app.require_subcommand(0, 1);
  app.fallthrough();
  app.add_option("--data-dir", options.directory, "cluster directory; must be new, empty or from an earlier run")
      ->capture_default_str();
  add_dev_commands(app, options, flags);
  // Set these after adding the subcommands, which would otherwise inherit them.
  app.footer(
      "Without a command, the nodes run in the foreground and role changes are printed. Ctrl-C stops all nodes.");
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
    problem = "--nodes applies only when starting a cluster: quorate dev up --nodes " + std::to_string(options.nodes);
  }
  if (options.port != 0 && !options.command.empty() && options.command != "up") {
    problem = "--port applies only to a new cluster: quorate dev up --port " + std::to_string(options.port);
  }
  if (options.hosts != 0 && !options.command.empty() && options.command != "up") {
    problem = "--hosts applies only to a new cluster: quorate dev up --hosts " + std::to_string(options.hosts);
  }
  if (options.etcd_only && !options.command.empty() && options.command != "up") {
    problem = "--etcd-only applies only to a new cluster: quorate dev up --etcd-only";
  }
  if (!problem.empty()) {
    print_format(stderr, "quorate dev: %s\n", problem.c_str());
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
