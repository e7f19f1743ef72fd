#include "dev/faults.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <thread>

#include "dev/status_output.h"
#include "env/posix/file_replacement.h"
#include "env/posix/system_error.h"
#include "server/command_line/output.h"
#include "server/faults/fault_file.h"

namespace quorate::dev {
namespace {

using server::DevFaults;
using server::FaultFile;

template <class Condition>
bool wait_until(Condition holds) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
  while (!holds()) {
    if (std::chrono::steady_clock::now() > deadline) {
      return false;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
  }
  return true;
}

/// Writes the node's fault file, and waits until the node logs that it has applied the change.
Status set_faults(const Cluster& cluster, const NodePlan& node, DevFaults wanted) {
  const std::string path = cluster.folder().fault_file(node);
  const DevFaults before = cluster.faults(node);
  if (wanted == before) {
    return {};
  }
  std::ifstream log(cluster.folder().log_file(node), std::ios::ate);
  QUORATE_TRY(posix::replace_file(path, wanted.text() + "\n"));
  std::string news;
  const bool took_effect = wait_until([&] {
    log.clear();
    for (std::string line; std::getline(log, line);) {
      news += line;
    }
    return news.contains(FaultFile::kChanged);
  });
  if (!took_effect) {
    QUORATE_TRY(posix::replace_file(path, before.text() + "\n"));
    return fail(ErrorCode::io, node.name + " is not responding: it is frozen or runs an older version",
                "stop it and start it again");
  }
  return {};
}

Status break_node(const Cluster& cluster, const std::string& fault, const NodePlan& node) {
  const pid_t pid = cluster.running_pid(node);
  if (pid == 0) {
    return fail(ErrorCode::invalid, node.name + " is down", "start it with `quorate dev heal`");
  }
  if (fault == "leader") {
    if (::kill(pid, SIGKILL) != 0) {
      return std::unexpected(posix::system_error("kill " + node.name, errno));
    }
    // The kernel closes the ports shortly after the process exits.
    wait_until([&] { return cluster.running_pid(node) == 0 && port_is_free(node.client_port); });
    print_line(node.name + " (the leader) was killed.");
    return {};
  }
  DevFaults faults = cluster.faults(node);
  (fault == "link" ? faults.link : faults.disk) = true;
  QUORATE_TRY(set_faults(cluster, node, faults));
  print_line(node.name + (fault == "link" ? " is partitioned from all other nodes. Clients can still reach it."
                                          : " has a slow disk: each WAL write takes " +
                                                std::to_string(FaultFile::kDiskDelay.count()) + " ms longer."));
  return {};
}

/// The running nodes that have no fault.
std::vector<NodePlan> healthy_nodes(const Cluster& cluster) {
  std::vector<NodePlan> nodes = cluster.nodes();
  std::erase_if(nodes, [&](const NodePlan& node) {
    return cluster.running_pid(node) == 0 || cluster.faults(node) != DevFaults();
  });
  return nodes;
}

/// A learner that is down counts as a voter, because it cannot be asked.
bool has_linked_majority(const Cluster& cluster) {
  std::vector<NodePlan> voters = cluster.members();
  std::erase_if(voters, [&](const NodePlan& node) { return cluster.state(node).is_learner; });
  const auto is_linked = [&](const NodePlan& node) {
    return cluster.running_pid(node) != 0 && !cluster.faults(node).link;
  };
  return 2 * std::ranges::count_if(voters, is_linked) > std::ssize(voters);
}

/// Returns the current leader. If an election is in progress, waits for its result.
Result<NodePlan> find_leader(const Cluster& cluster) {
  if (!keeps_log(cluster)) {
    return fail(ErrorCode::not_found, "this cluster's protocol has no leader",
                "specify a node: quorate dev break link n1");
  }
  auto leader = cluster.nodes().end();
  wait_until([&] {
    leader = std::ranges::find_if(cluster.nodes(), [&](const NodePlan& node) {
      return !cluster.faults(node).link && cluster.state(node).is_leader;
    });
    return leader != cluster.nodes().end() || !has_linked_majority(cluster);
  });
  if (leader == cluster.nodes().end()) {
    return fail(ErrorCode::not_found, "there is no leader", "run `quorate dev heal` to restore a majority");
  }
  return *leader;
}

Result<NodePlan> find_follower(const Cluster& cluster) {
  for (const NodePlan& node : healthy_nodes(cluster)) {
    if (!cluster.state(node).is_leader) {
      return node;
    }
  }
  return fail(ErrorCode::not_found, "no healthy follower is left", "specify a node, or run `quorate dev heal`");
}

void print_step(const std::string& what, const std::string& command) { print_line("  " + what + "\n      " + command); }

void print_what_to_watch(const Cluster& cluster, const std::string& fault, const NodePlan& broken) {
  const std::string program = command_for(cluster.folder().path());
  const std::string quorate = program.substr(0, program.rfind(" dev"));
  const std::vector<NodePlan> healthy = healthy_nodes(cluster);
  const NodePlan& other = healthy.empty() ? broken : healthy.front();
  const bool has_log = keeps_log(cluster);
  // Override ETCDCTL_ENDPOINTS, because etcdctl rejects --endpoints while that variable is set.
  const auto at = [](const NodePlan& node) { return "ETCDCTL_ENDPOINTS=" + node.endpoint().text() + " "; };
  const std::string write = has_log ? "etcdctl put greeting again" : quorate + " paxos propose key$RANDOM red";
  print_line("\nWhat to expect:");
  if (!has_linked_majority(cluster)) {
    print_step("No majority is left, so writes fail. No acknowledged write is lost:", at(other) + write);
  } else if (2 * healthy.size() <= cluster.members().size()) {
    print_step("Every majority now includes a slow disk, so every write is slow:", "time " + at(other) + write);
  } else if (fault == "disk") {
    print_step("Writes stay fast because a majority has fast disks. Break more disks to slow them down:",
               "time " + at(other) + write);
  } else {
    print_step("The other nodes form a majority, so writes still succeed:", at(other) + write);
  }
  if (fault == "link") {
    print_step(broken.name + " cannot commit writes on its own:", at(broken) + write);
  }
  if (fault == "link" && has_log) {
    print_step("It serves only serializable reads, which may be stale:",
               at(broken) + "etcdctl get greeting --consistency=s");
  }
  print_step(fault == "disk" ? "After a write, doctor reports the slow disk:" : "doctor names the cause:",
             at(other) + quorate + " doctor");
  if (has_log) {
    print_step(
        fault == "disk" ? "The web UI plots disk latency:" : "The web UI shows the leader and why it was elected:",
        other.client_url() + "/ui");
  }
  print_line("\nTo recover, run: " + program + " heal");
}

}  // namespace

Status break_nodes(const Cluster& cluster, const std::string& fault, std::vector<NodePlan> nodes) {
  if (nodes.empty()) {
    const Result<NodePlan> chosen = fault == "disk" ? find_follower(cluster) : find_leader(cluster);
    QUORATE_TRY(chosen);
    nodes.push_back(*chosen);
  }
  for (const NodePlan& node : nodes) {
    QUORATE_TRY(break_node(cluster, fault, node));
  }
  print_what_to_watch(cluster, fault, nodes.front());
  return {};
}

Result<bool> end_faults(const Cluster& cluster) {
  bool had_any = false;
  for (const NodePlan& node : cluster.nodes()) {
    if (const DevFaults faults = cluster.faults(node); faults != DevFaults()) {
      QUORATE_TRY(set_faults(cluster, node, {}));
      print_line(node.name + ": healed the " + faults.text() + " fault");
      had_any = true;
    }
    std::remove(cluster.folder().fault_file(node).c_str());
  }
  return had_any;
}

}  // namespace quorate::dev
