#include "dev/command.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <iostream>
#include <map>
#include <thread>

#include <sys/wait.h>

#include "consensus/protocols/protocols.h"
#include "dev/cluster.h"
#include "dev/faults.h"
#include "dev/logs.h"
#include "dev/options.h"
#include "dev/playground.h"
#include "dev/status_output.h"
#include "server/command_line/output.h"

namespace quorate::dev {
namespace {

constexpr auto kReadyTimeout = std::chrono::seconds(30);
constexpr auto kElectionWait = std::chrono::seconds(10);
constexpr int kReadyTimeoutMs = 100;
constexpr auto kReadyInterval = std::chrono::milliseconds(10);
constexpr auto kFollowInterval = std::chrono::milliseconds(250);
constexpr int kExitInterrupted = 130;  // the exit code that a shell reports after Ctrl-C

std::atomic<bool> g_interrupted{false};

int fail_with(const std::string& text) { return print_error("quorate dev", text); }

int no_cluster(const DevOptions& options) {
  return fail_with("there is no cluster in " + absolute_path(options.directory) +
                   ". Start one with `quorate dev up`, or select another with --data-dir DIR");
}

/// Installs signal handlers. They only set a flag, which the wait loops check, so no node is left half started.
void catch_interrupts() {
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) {
    std::signal(signal, [](int) { g_interrupted = true; });
  }
}

// ---- starting -------------------------------------------------------------------------------------------

enum class Started : std::uint8_t { ready, ended, silent, interrupted };

/// Waits until `is_there` returns true or the node's process exits.
template <class Condition>
Started wait_for_node(const Cluster& cluster, const NodePlan& node, Condition is_there) {
  const auto deadline = std::chrono::steady_clock::now() + kReadyTimeout;
  while (!is_there()) {
    if (cluster.running_pid(node) == 0) {
      return Started::ended;
    }
    if (g_interrupted) {
      return Started::interrupted;
    }
    if (std::chrono::steady_clock::now() > deadline) {
      return Started::silent;
    }
    std::this_thread::sleep_for(kReadyInterval);
  }
  return Started::ready;
}

std::string describe_silence(const Cluster& cluster, const NodePlan& node, const std::string& what) {
  return node.name + " is running, but " + what + " after " + std::to_string(kReadyTimeout.count()) +
         " s. It was left running; last output: " + cluster.last_output(node);
}

/// True if the node has exited because it was removed from the cluster. Waits until the others have a leader.
bool proves_removed(const Cluster& cluster, const NodePlan& node) {
  const auto deadline = std::chrono::steady_clock::now() + kElectionWait;
  const auto is_running = [&cluster](const NodePlan& other) { return cluster.running_pid(other) != 0; };
  const auto may_elect = [&] { return !cluster.is_new() && std::ranges::any_of(cluster.nodes(), is_running); };
  while (may_elect() && !cluster.metrics_of_leader() && !g_interrupted && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(kReadyInterval);
  }
  return cluster.was_removed(node);
}

/// Stops the nodes that this command started. If the cluster is new and was never ready, deletes everything but the
/// logs.
void undo_start(Cluster& cluster, const std::vector<NodePlan>& started) {
  for (const NodePlan& node : started) {
    (void)cluster.stop(node);
  }
  if (cluster.is_new()) {
    if (const Status forgotten = cluster.folder().forget_nodes(); !forgotten) {
      (void)fail_with(forgotten.error().text);
    }
  } else if (std::vector<NodePlan> nodes = cluster.nodes(); nodes.size() > cluster.old_size()) {
    // Drop the added nodes. Otherwise every later start would fail on a node that cannot join.
    nodes.resize(cluster.old_size());
    (void)cluster.folder().write_nodes(std::move(nodes));
  }
}

/// Starts every stopped node, and waits until each is ready. If one fails, stops the others. Returns
/// 0, or the exit code after reporting the failure.
int start_all(Cluster& cluster, bool dies_with_parent) {
  const auto began = std::chrono::steady_clock::now();
  std::vector<NodePlan> started;
  for (const NodePlan& node : cluster.members()) {
    const bool ran = cluster.running_pid(node) != 0;
    if (const Result<pid_t> pid = cluster.start(node, dies_with_parent); !pid) {
      undo_start(cluster, started);
      return fail_with(pid.error().text);
    }
    if (!ran) {
      started.push_back(node);
    }
  }
  for (const NodePlan& node : cluster.members()) {
    // A read issued before the election may block for a long time, so retry with a short timeout.
    const Started outcome = wait_for_node(cluster, node, [&] { return cluster.is_ready(node, kReadyTimeoutMs); });
    if (outcome == Started::silent) {
      return fail_with(describe_silence(cluster, node, "is not ready"));
    }
    if (outcome == Started::ended && proves_removed(cluster, node)) {
      continue;
    }
    if (outcome != Started::ready) {
      const std::string message = outcome == Started::interrupted
                                      ? "interrupted; stopped the nodes that were starting"
                                      : node.name + " exited during startup: " + cluster.last_output(node);
      undo_start(cluster, started);
      return outcome == Started::interrupted ? (fail_with(message), kExitInterrupted) : fail_with(message);
    }
  }
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::steady_clock::now() - began);
  print_format(stdout, "ready after %d ms\n\n", static_cast<int>(took.count()));
  return 0;
}

/// With `leaves_exits`, a node that exits is no failure yet, because only a leader knows whether it was removed.
int start_nodes(Cluster& cluster, const std::vector<NodePlan>& nodes, bool leaves_exits = false) {
  for (const NodePlan& node : nodes) {
    if (const pid_t pid = cluster.running_pid(node); pid != 0) {
      print_format(stdout, "%s is already running, pid %d\n", node.name.c_str(), static_cast<int>(pid));
      continue;
    }
    const Result<pid_t> pid = cluster.start(node, false);
    if (!pid) {
      return fail_with(pid.error().text);
    }
    switch (wait_for_node(cluster, node, [&] { return cluster.is_reachable(node); })) {
      case Started::ready:
        print_format(stdout, "%s started, pid %d\n", node.name.c_str(), static_cast<int>(*pid));
        break;
      case Started::ended:
        if (leaves_exits) {
          break;
        }
        return fail_with(node.name + " exited during startup: " + cluster.last_output(node));
      case Started::silent: return fail_with(describe_silence(cluster, node, "is not responding"));
      case Started::interrupted: return kExitInterrupted;
    }
  }
  return 0;
}

int heal(Cluster& cluster) {
  const Result<bool> had_faults = end_faults(cluster);
  if (!had_faults) {
    return fail_with(had_faults.error().text);
  }
  std::vector<NodePlan> down = cluster.members();
  std::erase_if(down, [&](const NodePlan& node) { return cluster.running_pid(node) != 0; });
  if (!*had_faults && down.empty()) {
    std::puts("all nodes are running, and no faults are active");
    return 0;
  }
  if (start_nodes(cluster, down, /*leaves_exits=*/true) != 0 || start_all(cluster, false) != 0) {
    return 1;
  }
  print_table(cluster);
  std::puts("\nReads at any node now return every acknowledged write, including those that the node missed.");
  return 0;
}

// ---- stopping -------------------------------------------------------------------------------------------

/// Stops all nodes and the playground server. Returns the number of nodes that were running.
Result<int> stop_all(Cluster& cluster) {
  QUORATE_TRY(stop_play(cluster.folder()));
  int stopped = 0;
  for (const NodePlan& node : cluster.nodes()) {
    const Result<bool> ran = cluster.stop(node);
    QUORATE_TRY(ran);
    stopped += *ran ? 1 : 0;
  }
  return stopped;
}

int bring_down(Cluster& cluster) {
  const Result<int> stopped = stop_all(cluster);
  if (!stopped) {
    return fail_with(stopped.error().text);
  }
  print_format(stdout, "stopped %d of %d nodes; their data is kept in %s\n", *stopped,
               static_cast<int>(cluster.nodes().size()), cluster.folder().path().c_str());
  return 0;
}

int stop_nodes(Cluster& cluster, const std::vector<NodePlan>& nodes) {
  for (const NodePlan& node : nodes) {
    const Result<bool> ran = cluster.stop(node);
    if (!ran) {
      return fail_with(ran.error().text);
    }
    print_format(stdout, *ran ? "%s stopped\n" : "%s was not running\n", node.name.c_str());
  }
  return 0;
}

int reset(Cluster& cluster, bool yes) {
  const std::string path = cluster.folder().path();
  if (!yes) {
    print_format(stdout, "Stop the nodes in %s and delete their data? Type yes to confirm: ", path.c_str());
    std::fflush(stdout);
    std::string input;
    std::getline(std::cin, input);
    if (input != "yes") {
      print_format(stdout, "%snothing was deleted\n", std::cin ? "" : "\n");
      return 1;
    }
  }
  if (const Result<int> stopped = stop_all(cluster); !stopped) {
    return fail_with(stopped.error().text + "; nothing was deleted");
  }
  const Result<std::vector<std::string>> left = cluster.folder().remove();
  if (!left) {
    return fail_with(left.error().text);
  }
  print_format(stdout, "deleted the cluster in %s\n", path.c_str());
  if (!left->empty()) {
    print_format(stdout, "kept these files, which `quorate dev` did not create:\n");
    for (const std::string& one : *left) {
      print_format(stdout, "  %s\n", one.c_str());
    }
  }
  return 0;
}

// ---- in the foreground ----------------------------------------------------------------------------------

/// Prints each change of a node's state since the last call.
void announce_changes(const Cluster& cluster, std::map<std::string, std::string>& last, const std::string& program) {
  for (const NodePlan& node : cluster.nodes()) {
    const NodeState state = cluster.state(node);
    const std::string role = role_of(cluster, state);
    std::string& known = last[node.name];
    if (!known.empty() && known != role) {
      if (role == "leader") {
        print_format(stdout, "%s is now the leader (pid %d)\n", node.name.c_str(), static_cast<int>(state.pid));
      } else if (role == "down") {
        print_format(stdout, "%s is down and will not restart automatically; start it with: %s start %s\n",
                     node.name.c_str(), program.c_str(), node.name.c_str());
      } else {
        print_format(stdout, "%s: %s -> %s\n", node.name.c_str(), known.c_str(), role.c_str());
      }
      std::fflush(stdout);
    }
    known = role;
  }
}

int run_foreground(Cluster& cluster, const std::string& program) {
  std::map<std::string, std::string> last;
  announce_changes(cluster, last, program);  // record the initial state, so that no later change is missed
  print_format(stdout, "\nPress Ctrl-C to stop all %s.\n", cluster.nodes().size() == 3 ? "three nodes" : "nodes");
  std::fflush(stdout);
  cluster.folder().unlock();
  while (!g_interrupted) {
    if (!ClusterDirectory::find(cluster.folder().path())) {
      print_format(stdout, "the cluster was deleted by another command\n");
      return 0;
    }
    announce_changes(cluster, last, program);
    while (::waitpid(-1, nullptr, WNOHANG) > 0) {
    }
    std::this_thread::sleep_for(kFollowInterval);
  }
  print_format(stdout, "\n");
  return bring_down(cluster);
}

// ---- commands -------------------------------------------------------------------------------------------

/// True if the selected consensus protocol has a replicated log, which ZooKeeper's tree and ranges require.
bool has_log(const DevOptions& options) {
  return std::ranges::none_of(options.node_flags, [](std::string_view flag) {
    constexpr std::string_view kConsensus = "--consensus=";
    return flag.starts_with(kConsensus) &&
           protocols::find(flag.substr(kConsensus.size()), protocols::ordered()) == nullptr;
  });
}

int bring_up(const DevOptions& options) {
  std::vector<std::string> notes;
  Result<Cluster> cluster = Cluster::open(options.directory,
                                          {.flags = options.node_flags,
                                           .with_all_apis = has_log(options) && !options.etcd_only,
                                           .size = options.nodes,
                                           .first_port = options.port,
                                           .hosts = options.hosts},
                                          notes);
  if (!cluster) {
    return fail_with(cluster.error().text);
  }
  for (const std::string& note : notes) {
    print_format(stdout, "%s\n", note.c_str());
  }
  const bool in_foreground = options.command.empty();
  catch_interrupts();
  if (const int code = start_all(*cluster, in_foreground); code != 0) {
    return code;
  }
  const std::string program = command_for(cluster->folder().path());
  print_table(*cluster);
  print_what_next(*cluster, program);
  const Result<std::string> play = start_play(cluster->folder(), in_foreground);
  print_format(stdout, "Lessons and playground: %s\n", (play ? *play : play.error().text).c_str());
  return in_foreground ? run_foreground(*cluster, program) : 0;
}

int show_environment(const DevOptions& options) {
  std::optional<ClusterDirectory> folder = ClusterDirectory::find(options.directory);
  if (!folder || folder->nodes().empty()) {
    print_empty_environment();
    return no_cluster(options);
  }
  const std::string path = folder->path();
  if (!print_environment(Cluster(std::move(*folder)))) {
    return fail_with("no node of the cluster in " + path + " is running; start the nodes with: " + command_for(path) +
                     " up");
  }
  return 0;
}

Result<std::vector<NodePlan>> named_nodes(const Cluster& cluster, const DevOptions& options) {
  std::vector<NodePlan> nodes;
  for (const std::string& name : options.node_names) {
    const Result<NodePlan> node = cluster.find(name);
    QUORATE_TRY(node);
    nodes.push_back(*node);
  }
  return nodes;
}

int change(const DevOptions& options) {
  std::optional<ClusterDirectory> folder = ClusterDirectory::find_and_lock(options.directory);
  const bool is_about_all = options.command == "down" || options.command == "reset";
  if (!folder || (folder->nodes().empty() && options.command != "reset")) {
    if (!is_about_all) {
      return no_cluster(options);
    }
    print_format(stdout, "there is no cluster in %s: nothing to do\n", absolute_path(options.directory).c_str());
    return 0;
  }
  Cluster cluster(std::move(*folder));
  if (is_about_all) {
    return options.command == "down" ? bring_down(cluster) : reset(cluster, options.yes);
  }
  const Result<std::vector<NodePlan>> nodes = named_nodes(cluster, options);
  if (!nodes) {
    return fail_with(nodes.error().text);
  }
  if (options.command == "break") {
    const Status broken = break_nodes(cluster, options.fault, *nodes);
    return broken ? 0 : fail_with(broken.error().text);
  }
  if (options.command == "heal") {
    return heal(cluster);
  }
  return options.command == "start" ? start_nodes(cluster, *nodes) : stop_nodes(cluster, *nodes);
}

int show_status(const DevOptions& options) {
  std::optional<ClusterDirectory> folder = ClusterDirectory::find(options.directory);
  if (!folder || folder->nodes().empty()) {
    return no_cluster(options);
  }
  const Cluster cluster(std::move(*folder));
  options.format == "json" ? print_as_json(cluster) : print_table(cluster);
  return 0;
}

int show_logs(const DevOptions& options) {
  std::optional<ClusterDirectory> folder = ClusterDirectory::find(options.directory);
  if (!folder || folder->nodes().empty()) {
    return no_cluster(options);
  }
  const Cluster cluster(std::move(*folder));
  const Result<std::vector<NodePlan>> nodes = named_nodes(cluster, options);
  if (!nodes) {
    return fail_with(nodes.error().text);
  }
  print_logs(cluster.folder(), nodes->empty() ? cluster.nodes() : *nodes, options.follow);
  return 0;
}

}  // namespace

int dev_main(std::span<const std::string> arguments) {
  int exit_code = 0;
  const std::optional<DevOptions> options = parse_dev_options(arguments, exit_code);
  if (!options) {
    if (exit_code != 0 && std::ranges::find(arguments, "env") != arguments.end()) {
      print_empty_environment();
    }
    return exit_code;
  }
  if (options->command.empty() || options->command == "up") {
    return bring_up(*options);
  }
  if (options->command == "env") {
    return show_environment(*options);
  }
  if (options->command == "logs") {
    return show_logs(*options);
  }
  return options->command == "status" ? show_status(*options) : change(*options);
}

}  // namespace quorate::dev
