#include "dev/status_output.h"

#include <cstdio>
#include <filesystem>
#include <ranges>

#include "codec/json.h"
#include "dev/process.h"
#include "server/command_line/command_line.h"
#include "server/command_line/executable_path.h"
#include "server/command_line/output.h"

namespace quorate::dev {
namespace {

std::string endpoint_of(const NodePlan& node) { return node.endpoint().text(); }

void print_exports(const std::string& endpoints) {
  print_format(stdout, "export ETCDCTL_ENDPOINTS=%s\n", endpoints.c_str());
}

}  // namespace

std::string role_of(const Cluster& cluster, const NodeState& state) {
  if (state.pid == 0) {
    return state.was_removed ? "removed" : "down";
  }
  if (!state.is_reachable) {
    return state.listens ? "frozen" : "starting";
  }
  if (!keeps_log(cluster)) {
    return "acceptor";
  }
  if (state.is_leader) {
    return "leader";
  }
  if (state.is_learner) {
    return "learner";
  }
  return state.ready ? "follower" : "no-leader";
}

void print_table(const Cluster& cluster) {
  print_format(stdout, "%-5s %-8s %-9s %-24s %-24s %s\n", "NAME", "PID", "ROLE", "CLIENT URL", "PEER URL", "DATA");
  for (const NodePlan& node : cluster.nodes()) {
    const NodeState state = cluster.state(node);
    print_format(stdout, "%-5s %-8s %-9s %-24s %-24s %s\n", node.name.c_str(),
                 state.pid == 0 ? "-" : std::to_string(state.pid).c_str(), role_of(cluster, state).c_str(),
                 node.client_url().c_str(), node.peer_url().c_str(), cluster.folder().data_directory(node).c_str());
  }
  for (const NodePlan& node : cluster.nodes()) {
    if (const server::DevFaults faults = cluster.faults(node); faults != server::DevFaults()) {
      print_format(stdout, "active fault: %s on %s\n", faults.text().c_str(), node.name.c_str());
    }
  }
}

void print_as_json(const Cluster& cluster) {
  const auto describe = [&cluster](const NodePlan& node) {
    const NodeState state = cluster.state(node);
    const server::DevFaults faults = cluster.faults(node);
    return json::Object()
        .text("name", node.name)
        .number("pid", state.pid)
        .text("role", role_of(cluster, state))
        .text("client_url", node.client_url())
        .text("peer_url", node.peer_url())
        .number("zookeeper_port", node.zookeeper_port)
        .number("tikv_raw_port", node.tikv_port)
        .number("tikv_txn_port", node.txn_port)
        .text("data_dir", cluster.folder().data_directory(node))
        .flag("link_is_cut", faults.link)
        .flag("disk_is_slow", faults.disk)
        .done();
  };
  print_data(json::list(cluster.nodes(), describe));
}

void print_what_next(const Cluster& cluster, const std::string& program) {
  std::string endpoints;
  std::string trees;  // the addresses for ZooKeeper clients
  std::string page;   // web UI URL; a follower's, so that it still works after the user kills the leader
  const std::vector<NodePlan> members = cluster.members();
  for (const NodePlan& node : members) {
    endpoints += (endpoints.empty() ? "" : ",") + endpoint_of(node);
    if (node.zookeeper_port != 0) {
      trees += (trees.empty() ? "" : ",") + node.zookeeper_address();
    }
    const NodeState state = cluster.state(node);
    if (!state.is_leader && page.empty() && state.is_reachable) {
      page = node.client_url();
    }
  }
  const std::string quorate = program.substr(0, program.rfind(" dev"));
  print_format(stdout, "\nTry:\n");
  if (!keeps_log(cluster)) {
    for (const char* args : {"propose colour red", "propose colour blue", "learn colour"}) {
      print_format(stdout, "  %s paxos %s --endpoints %s\n", quorate.c_str(), args, endpoints.c_str());
    }
    print_format(stdout, "  %s stop n1\n", program.c_str());
    std::fflush(stdout);
    return;
  }
  print_format(stdout, "  export ETCDCTL_ENDPOINTS=%s\n", endpoints.c_str());
  print_format(stdout, "  etcdctl put greeting hello\n");
  print_format(stdout, "  etcdctl get greeting\n");
  if (!trees.empty()) {
    print_format(stdout, "  zkCli.sh -server %s create /greeting hello\n", trees.c_str());
  }
  if (const NodePlan& first = members.front(); first.tikv_port != 0) {
    // The client needs an event loop, and Python no longer creates one by itself.
    constexpr const char* kImports = "import asyncio, tikv_client; asyncio.set_event_loop(asyncio.new_event_loop())";
    print_format(stdout,
                 "  python3 -c \"%s; c = tikv_client.RawClient.connect(['%s']); c.put(b'k', b'v'); "
                 "print(c.get(b'k'))\"\n",
                 kImports, first.tikv_address().c_str());
    if (first.txn_port != 0) {
      print_format(stdout,
                   "  python3 -c \"%s; t = tikv_client.TransactionClient.connect(['%s']).begin(); "
                   "t.put(b'a', b'1'); t.put(b'z', b'2'); t.commit(); print('committed')\"\n",
                   kImports, first.txn_address().c_str());
    }
    print_format(stdout, "  %s range split --key-space raw --count 100\n", quorate.c_str());
    print_format(stdout, "  %s range list-nodes    # repeat until the leaders are spread\n", quorate.c_str());
  }
  print_format(stdout, "  %s break leader    # or link, or disk\n", program.c_str());
  print_format(stdout, "  %s heal\n", program.c_str());
  print_format(stdout, "\nWeb UI:                 %s/ui\n",
               (page.empty() ? members.front().client_url() : page).c_str());
  std::fflush(stdout);
}

std::string command_for(const std::string& directory) {
  std::error_code error;
  const std::filesystem::path binary = executable_path();
  const std::filesystem::path here = std::filesystem::current_path(error);
  const auto shorter = [&](const std::filesystem::path& path) {
    const std::string relative = path.lexically_relative(here).string();
    return relative.empty() || relative.starts_with("..") ? path.string() : relative;
  };
  const std::string shown = shorter(directory);
  return shell_word(shorter(binary)) + " dev" + (shown == kDefaultDirectory ? "" : " --data-dir " + shell_word(shown));
}

std::string running_endpoints(const Cluster& cluster) {
  std::string endpoints;
  for (const NodePlan& node : cluster.nodes()) {
    if (cluster.running_pid(node) != 0) {
      endpoints += (endpoints.empty() ? "" : ",") + endpoint_of(node);
    }
  }
  return endpoints;
}

bool print_environment(const Cluster& cluster) {
  const std::string endpoints = running_endpoints(cluster);
  if (endpoints.empty()) {
    print_empty_environment();
    return false;
  }
  print_exports(endpoints);
  return true;
}

std::string default_endpoints() {
  const std::string usual = default_endpoint();
  const std::optional<ClusterDirectory> folder = ClusterDirectory::find(absolute_path(std::string(kDefaultDirectory)));
  std::string endpoints = usual;
  if (folder && !folder->nodes().empty() && endpoint_of(folder->nodes().front()) == usual) {
    for (const NodePlan& node : folder->nodes() | std::views::drop(1)) {
      if (process_of(folder->pid_file(node), "--data-dir=" + folder->data_directory(node)) != 0) {
        endpoints += "," + endpoint_of(node);
      }
    }
  }
  return endpoints;
}

/// Prints exports that point clients to a host name that never resolves (.invalid, RFC 2606).
void print_empty_environment() { print_exports("no-node-of-quorate-dev-runs.invalid:2379"); }

}  // namespace quorate::dev
