#include "dev/options.h"

#include <cstdio>
#include <utility>

#include "consensus/protocols/protocols.h"
#include "server/command_line/command_line.h"

namespace quorate::dev {
namespace {

constexpr const char* kDevHelp =
    "quorate dev: three nodes on this machine, real processes with data on disk\n"
    "\n"
    "  quorate dev             start them here and print what changes; Ctrl-C ends them all\n"
    "  quorate dev up          start them in the background (data of an earlier run is kept)\n"
    "  quorate dev status      which nodes run, and which one leads\n"
    "  quorate dev env         variables for etcdctl: eval \"$(quorate dev env)\"\n"
    "  quorate dev start n2    start one node again, or several\n"
    "  quorate dev stop n2     stop one node with SIGTERM, or several\n"
    "  quorate dev down        stop all nodes, keep their data\n"
    "  quorate dev reset       stop all nodes and delete their data (asks; --yes does not)\n"
    "\n"
    "  --data-dir DIR          the cluster's folder: a new or an empty one, or one of an earlier run\n"
    "                          (.quorate-dev)\n"
    "  --nodes N               3 to 9 nodes; if the cluster has fewer, new ones join it (3)\n"
    "  --consensus NAME        the protocol of a new cluster, which keeps it; `quorate protocols` lists them\n"
    "  --phase-1-quorum N      of a new cluster of a protocol with two phases: how many nodes elect,\n"
    "  --phase-2-quorum M      and how many decide; N + M is more than all nodes (majorities)\n";

struct NodeFlag {
  const char* name;
  std::string value;
};

/// Returns what is wrong with the flags, or an empty text.
std::string objection_to_flags(const std::string& command, const std::vector<NodeFlag>& flags) {
  for (const NodeFlag& flag : flags) {
    if (!flag.value.empty() && !command.empty() && command != "up") {
      return std::string(flag.name) + " is for a new cluster: quorate dev up " + flag.name + " " + flag.value;
    }
  }
  const std::string& consensus = flags.front().value;
  if (const std::string objection = protocols::objection_to(consensus); !consensus.empty() && !objection.empty()) {
    return "--consensus " + consensus + ": " + objection;
  }
  return {};
}

}  // namespace

std::optional<DevOptions> parse_dev_options(std::span<const std::string> words, int& exit_code) {
  DevOptions options;
  std::vector<NodeFlag> flags = {{"--consensus", ""}, {"--phase-1-quorum", ""}, {"--phase-2-quorum", ""}};
  CLI::App app("", "quorate dev");
  class Help final : public CLI::Formatter {
    std::string make_help(const CLI::App*, std::string, CLI::AppFormatMode) const override { return kDevHelp; }
  };
  app.formatter(std::make_shared<Help>());  // must come before the commands, which inherit it
  app.require_subcommand(0, 1);
  app.fallthrough();
  app.add_option("--data-dir", options.directory);
  app.add_option("--nodes", options.nodes)->check(CLI::Range(kLeastNodes, kMostNodes));
  for (NodeFlag& flag : flags) {
    app.add_option(flag.name, flag.value);
  }
  for (const char* command : {"up", "status", "env", "down"}) {
    app.add_subcommand(command);
  }
  for (const char* command : {"start", "stop"}) {
    app.add_subcommand(command)->add_option("NODE", options.node_names)->required();
  }
  app.add_subcommand("reset")->add_flag("--yes", options.yes);
  const std::optional<int> ended = parse_command_line(app, words);
  if (ended) {
    exit_code = *ended;
    return std::nullopt;
  }
  if (!app.get_subcommands().empty()) {
    options.command = app.get_subcommands().front()->get_name();
  }
  std::string objection = objection_to_flags(options.command, flags);
  if (options.nodes != 0 && !options.command.empty() && options.command != "up") {
    objection = "--nodes is for a start: quorate dev up --nodes " + std::to_string(options.nodes);
  }
  if (objection.empty() && options.directory.empty()) {
    objection = "--data-dir needs the path of a folder";
  }
  if (!objection.empty()) {
    std::fprintf(stderr, "quorate dev: %s\n", objection.c_str());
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
