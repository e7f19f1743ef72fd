#include "dev/cluster.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string_view>

#include "base/text.h"
#include "consensus/protocols/protocols.h"
#include "dev/process.h"
#include "env/posix/address.h"
#include "env/posix/data_directory.h"
#include "env/posix/port_owner.h"
#include "net/client/http/http_client.h"
#include "server/command_line/executable_path.h"

namespace quorate::dev {
namespace {

constexpr int kHttpTimeoutMs = 1000;  // long enough that a busy node is not reported as frozen
constexpr std::string_view kLeadsMetric = "\netcd_server_is_leader 1";
constexpr int kZookeeperPort = 2181;  // this and the next two are the first node's default ports
constexpr int kTikvPort = 20'160;
constexpr int kTxnPort = 21'160;

/// Fails if one of the node's ports is in use. Call this before starting the node; otherwise another process on that
/// port could be mistaken for it.
Status check_ports(const NodePlan& node, bool is_new_cluster) {
  for (const std::uint16_t port :
       {node.client_port, node.peer_port, node.zookeeper_port, node.tikv_port, node.txn_port}) {
    if (port != 0 && !port_is_free(port)) {
      const auto found = posix::look_up(posix::loopback(port), posix::Lookup::numeric_only);
      const std::string owner = found ? posix::owner_of_port(found->front()) : "";
      return fail(ErrorCode::busy, "cannot start " + node.name + ": its port " + std::to_string(port) +
                                       " is in use by " + (owner.empty() ? "another program" : owner) +
                                       ". Stop that process, or " +
                                       (is_new_cluster ? "choose other ports with --port"
                                                       : "start another cluster with its own --data-dir and --port"));
    }
  }
  return {};
}

/// The first node gets etcd's default port. The second and third get the ports from etcd's examples. The others get
/// 23379, 24379 and so on, which are below the kernel's ephemeral port range.
std::uint16_t usual_client_port(int index) {
  if (index == 0) {
    return 2379;
  }
  if (index < 3) {
    return static_cast<std::uint16_t>(2379 + (index + 1) * 10'000);
  }
  return static_cast<std::uint16_t>(20'379 + index * 1000);
}

Result<NodePlan> plan_node(int index, std::vector<std::string>& notes) {
  NodePlan node;
  node.name = name_of_node(static_cast<std::size_t>(index));
  const std::uint16_t usual = usual_client_port(index);
  for (int step = 0; step < 100; ++step) {
    const auto port = static_cast<std::uint16_t>(usual + step * 10);
    if (port_is_free(port) && port_is_free(static_cast<std::uint16_t>(port + 1))) {
      node.client_port = port;
      node.peer_port = static_cast<std::uint16_t>(port + 1);
      if (step > 0) {
        notes.push_back("ports " + std::to_string(usual) + "/" + std::to_string(usual + 1) +
                        " are in use: " + node.name + " uses " + std::to_string(port) + "/" + std::to_string(port + 1));
      }
      return node;
    }
  }
  return fail(ErrorCode::busy,
              "no free pair of ports for " + node.name + ": tried " + std::to_string(usual) + ", " +
                  std::to_string(usual + 10) + ", ... up to " + std::to_string(usual + 990),
              "run `ss -ltnp` to see which processes use them");
}

/// Sets `planned` to the port `usual`, or to another port if that one is in use. `product`, such as "ZooKeeper",
/// appears in the error text.
Status plan_port(int usual, const std::string& product, const std::string& node, std::uint16_t& planned,
                 std::vector<std::string>& notes) {
  for (int port = usual; port < usual + 1000; port += 10) {
    if (port_is_free(static_cast<std::uint16_t>(port))) {
      planned = static_cast<std::uint16_t>(port);
      if (port != usual) {
        notes.push_back("port " + std::to_string(usual) + " is in use: " + node + " uses " + std::to_string(port));
      }
      return {};
    }
  }
  return fail(ErrorCode::busy, "no free " + product + " client port for " + node + ": tried " + std::to_string(usual) +
                                   ", " + std::to_string(usual + 10) + " and so on");
}

Result<NodePlan> plan_usual_ports(int index, bool with_all_apis, std::vector<std::string>& notes) {
  Result<NodePlan> node = plan_node(index, notes);
  if (node && with_all_apis) {
    QUORATE_TRY(plan_port(kZookeeperPort + index, "ZooKeeper", node->name, node->zookeeper_port, notes));
    QUORATE_TRY(plan_port(kTikvPort + index, "TiKV", node->name, node->tikv_port, notes));
    QUORATE_TRY(plan_port(kTxnPort + index, "TxnKV", node->name, node->txn_port, notes));
  }
  return node;
}

NodePlan plan_chosen_ports(int index, bool with_all_apis, int first_port) {
  const auto port = [&](int offset) { return static_cast<std::uint16_t>(first_port + index * kPortsOfNode + offset); };
  NodePlan node{.name = name_of_node(static_cast<std::size_t>(index)), .client_port = port(0), .peer_port = port(1)};
  if (with_all_apis) {
    node.zookeeper_port = port(2);
    node.tikv_port = port(3);
    node.txn_port = port(4);
  }
  return node;
}

/// Fails if `flags` contradict the settings stored in an existing cluster's data. The check is needed here because
/// nodes that are already running never see the flags.
Status check_flags_match_data(const Cluster& cluster, const std::vector<std::string>& flags) {
  const auto stored = posix::DataDirectory::look(cluster.folder().data_directory(cluster.nodes().front()));
  if (!stored || !stored->has_value()) {
    return {};
  }
  const posix::DataIdentity& identity = (*stored)->who;
  const std::vector<std::string> kept = {"--consensus=" + identity.protocol,
                                         "--phase-1-quorum=" + std::to_string(identity.quorum_sizes.phase_1),
                                         "--phase-2-quorum=" + std::to_string(identity.quorum_sizes.phase_2)};
  for (const std::string& flag : flags) {
    if (std::ranges::find(kept, flag) == kept.end()) {
      return fail(
          ErrorCode::invalid,
          flag + ": the cluster was created with " +
              (identity.quorum_sizes.are_majorities() ? kept.front() + " and majority quorums" : join(kept, " ")),
          "delete it with `quorate dev reset`, or choose another --data-dir");
    }
  }
  return {};
}

/// The flag that tells the node about the other members: --initial-cluster or --join.
std::string members_argument(const Cluster& cluster, const NodePlan& node) {
  std::vector<std::string> members;
  for (const NodePlan& member : node.joins ? cluster.members() : cluster.nodes()) {
    if (node.joins ? member.name < node.name : !member.joins) {
      members.push_back(node.joins ? member.endpoint().text() : member.name + "=" + member.peer_url());
    }
  }
  return (node.joins ? "--join=" : "--initial-cluster=") + join(members, ",");
}

std::vector<std::string> serve_arguments(const Cluster& cluster, const NodePlan& node,
                                         const std::vector<std::string>& flags) {
  std::vector<std::string> arguments = {executable_path(),
                                        "serve",
                                        "--name=" + node.name,
                                        "--data-dir=" + cluster.folder().data_directory(node),
                                        "--listen-client-urls=" + node.client_url(),
                                        "--advertise-client-urls=" + node.client_url(),
                                        "--listen-peer-urls=" + node.peer_url(),
                                        "--initial-advertise-peer-urls=" + node.peer_url(),
                                        members_argument(cluster, node)};
  if (!node.joins) {
    arguments.emplace_back("--initial-cluster-token=quorate-dev");
  } else if (const auto first = posix::DataDirectory::look(cluster.folder().data_directory(cluster.nodes().front()));
             first && first->has_value() && flags.empty()) {
    arguments.push_back("--consensus=" + (*first)->who.protocol);
  }
  if (node.zookeeper_port != 0) {
    arguments.push_back("--zookeeper-listen=" + node.zookeeper_address());
    arguments.emplace_back("--zookeeper-backup-users=everyone");
  }
  if (node.tikv_port != 0) {
    arguments.push_back("--tikv-raw-listen=" + node.tikv_address());
    arguments.emplace_back("--range-dead-after=30s");  // short, so that the user can watch a range being repaired
  }
  if (node.tikv_port != 0 && node.host != 0) {
    arguments.push_back("--host-label=h" + std::to_string(node.host));
  }
  if (node.txn_port != 0) {
    arguments.push_back("--tikv-txn-listen=" + node.txn_address());
  }
  arguments.insert(arguments.end(), flags.begin(), flags.end());
  return arguments;
}

}  // namespace

bool port_is_free(std::uint16_t port) { return posix::bind_error_of(posix::loopback(port)) == 0; }

int chosen_port_of(const std::vector<NodePlan>& nodes) {
  return nodes[1].client_port == nodes[0].client_port + kPortsOfNode ? nodes[0].client_port : 0;
}

bool keeps_log(const Cluster& cluster) {
  const auto stored = posix::DataDirectory::look(cluster.folder().data_directory(cluster.nodes().front()));
  if (!stored || !stored->has_value()) {
    return true;
  }
  const consensus::Protocol* protocol = protocols::find((*stored)->who.protocol);
  return protocol == nullptr || protocol->keeps_log();
}

Result<Cluster> Cluster::open(const std::string& directory, const ClusterPlan& plan, std::vector<std::string>& notes) {
  const std::size_t size = plan.size;
  Result<ClusterDirectory> folder = ClusterDirectory::make_and_lock(directory);
  QUORATE_TRY(folder);
  Cluster cluster(std::move(*folder));
  cluster.flags_ = plan.flags;
  std::vector<NodePlan> nodes = cluster.nodes();
  cluster.is_new_ = nodes.empty();
  cluster.old_size_ = nodes.size();
  const int first_port = cluster.is_new_ ? plan.first_port : chosen_port_of(nodes);
  if (plan.first_port != 0 && plan.first_port != first_port) {
    return fail(ErrorCode::invalid,
                "--port " + std::to_string(plan.first_port) + ": a cluster's ports cannot be changed, and n1 uses " +
                    std::to_string(nodes.front().client_port),
                "delete it with `quorate dev reset`, or choose another --data-dir");
  }
  const std::uint16_t hosts = cluster.is_new_ ? plan.hosts : std::ranges::max(nodes, {}, &NodePlan::host).host;
  if (plan.hosts != 0 && plan.hosts != hosts) {
    return fail(ErrorCode::invalid,
                "--hosts " + std::to_string(plan.hosts) + ": the cluster was created " +
                    (hosts == 0 ? "without --hosts" : "with --hosts " + std::to_string(hosts)),
                "delete it with `quorate dev reset`, or choose another --data-dir");
  }
  if (cluster.is_new_ && hosts != 0 && !plan.with_all_apis) {
    return fail(ErrorCode::invalid, "--hosts labels the nodes for ranges, and this cluster has no ranges");
  }
  if (cluster.is_new_ && hosts > std::max(size, kMinNodes)) {
    return fail(ErrorCode::invalid, "--hosts " + std::to_string(hosts) + " needs at least as many --nodes");
  }
  if (!cluster.is_new_) {
    QUORATE_TRY(check_flags_match_data(cluster, plan.flags));
  }
  if (!cluster.is_new_ && !plan.with_all_apis && nodes.front().tikv_port != 0) {
    return fail(ErrorCode::invalid, "--etcd-only: the cluster was created with all APIs",
                "delete it with `quorate dev reset`, or choose another --data-dir");
  }
  if (!cluster.is_new_ && (size == 0 || size == nodes.size())) {
    return cluster;
  }
  if (!cluster.is_new_ && (size < nodes.size() || !keeps_log(cluster))) {
    return fail(ErrorCode::invalid,
                "--nodes " + std::to_string(size) + ": the cluster has " + std::to_string(nodes.size()) +
                    " nodes, and cannot " + (size < nodes.size() ? "shrink" : "grow"),
                "delete it with `quorate dev reset`, or choose another --data-dir");
  }
  while (nodes.size() < std::max(size, kMinNodes)) {
    const int index = static_cast<int>(nodes.size());
    const bool with_all_apis = cluster.is_new_ ? plan.with_all_apis : nodes.front().tikv_port != 0;
    Result<NodePlan> made = first_port == 0 ? plan_usual_ports(index, with_all_apis, notes)
                                            : plan_chosen_ports(index, with_all_apis, first_port);
    QUORATE_TRY(made);
    if (!cluster.is_new_ && nodes.front().txn_port == 0) {
      made->txn_port = 0;
    }
    made->joins = !cluster.is_new_;
    made->host = static_cast<std::uint16_t>(hosts == 0 ? 0 : 1 + index % hosts);
    nodes.push_back(*made);
  }
  QUORATE_TRY(cluster.folder_.write_nodes(std::move(nodes)));
  return cluster;
}

Result<NodePlan> Cluster::find(const std::string& name) const {
  std::string names;
  for (const NodePlan& node : nodes()) {
    if (node.name == name) {
      return node;
    }
    names += (names.empty() ? "" : ", ") + node.name;
  }
  return fail(ErrorCode::not_found, "no node is named `" + name + "`; available nodes: " + names);
}

std::vector<NodePlan> Cluster::members() const {
  std::vector<NodePlan> remaining = nodes();
  std::erase_if(remaining, [this](const NodePlan& node) { return was_removed(node); });
  return remaining;
}

bool Cluster::was_removed(const NodePlan& node) const {
  const auto stored = posix::DataDirectory::look(folder_.data_directory(node));
  const std::optional<std::string> metrics =
      running_pid(node) == 0 && stored && stored->has_value() ? metrics_of_leader() : std::nullopt;
  if (!metrics) {
    return false;
  }
  const std::string label = "Remote=\"" + hex((*stored)->who.member.value()) + "\"";
  return std::ranges::none_of(split(*metrics, '\n'), [&label](std::string_view line) {
    return line.starts_with("etcd_network_known_peers{") && line.contains(label);
  });
}

std::optional<std::string> Cluster::metrics_of_leader() const {
  for (const NodePlan& node : nodes()) {
    const auto metrics =
        running_pid(node) == 0 ? std::nullopt : client::http_get(node.endpoint(), "/metrics", kHttpTimeoutMs);
    if (metrics && metrics->body.contains(kLeadsMetric)) {
      return metrics->body;
    }
  }
  return std::nullopt;
}

pid_t Cluster::running_pid(const NodePlan& node) const {
  return process_of(folder_.pid_file(node), "--data-dir=" + folder_.data_directory(node));
}

Result<pid_t> Cluster::start(const NodePlan& node, bool dies_with_parent) {
  if (const pid_t pid = running_pid(node); pid != 0) {
    return pid;
  }
  QUORATE_TRY(check_ports(node, is_new_));
  const std::string log = folder_.log_file(node);
  std::error_code no_log;
  const std::uintmax_t log_bytes = std::filesystem::file_size(log, no_log);
  log_begins_[node.name] = no_log ? 0 : log_bytes;
  const std::string faults = folder_.fault_file(node);
  std::remove(faults.c_str());
  return start_process({node.name,
                        serve_arguments(*this, node, flags_),
                        log,
                        folder_.pid_file(node),
                        dies_with_parent,
                        {std::string(server::FaultFile::kVariable) + "=" + faults}});
}

Result<bool> Cluster::stop(const NodePlan& node) {
  return stop_process(node.name, folder_.pid_file(node), "--data-dir=" + folder_.data_directory(node));
}

NodeState Cluster::state(const NodePlan& node) const {
  NodeState state;
  state.pid = running_pid(node);
  if (state.pid == 0) {
    state.was_removed = was_removed(node);
    return state;
  }
  const auto metrics = client::http_get(node.endpoint(), "/metrics", kHttpTimeoutMs);
  state.is_reachable = metrics.has_value();
  if (!state.is_reachable) {
    state.listens = client::connect_to(node.endpoint(), kHttpTimeoutMs).has_value();
    return state;
  }
  state.is_leader = metrics->body.contains(kLeadsMetric);
  state.is_learner = metrics->body.contains("\netcd_server_is_learner 1");
  const auto health = client::http_get(node.endpoint(), "/health", kHttpTimeoutMs);
  state.ready = health && health->status == 200;
  return state;
}

server::DevFaults Cluster::faults(const NodePlan& node) const {
  return running_pid(node) == 0 ? server::DevFaults() : server::DevFaults::read(folder_.fault_file(node));
}

bool Cluster::is_reachable(const NodePlan& node) const {
  return client::http_get(node.endpoint(), "/metrics", kHttpTimeoutMs).has_value();
}

bool Cluster::is_ready(const NodePlan& node, int timeout_ms) const {
  const auto checks = client::http_get(node.endpoint(), "/readyz?exclude=non_learner", timeout_ms);
  return checks && checks->status == 200;
}

std::string Cluster::last_output(const NodePlan& node) const {
  const std::string path = folder_.log_file(node);
  std::ifstream file(path);
  if (const auto begins = log_begins_.find(node.name); begins != log_begins_.end()) {
    file.seekg(static_cast<std::streamoff>(begins->second));
  }
  // `quorate serve` prints its final error message with this prefix.
  constexpr std::string_view kSaidAtTheEnd = "quorate: ";
  std::string line;
  std::string last;
  std::string error;
  while (std::getline(file, line)) {
    last = line.empty() ? last : line;
    if (line.starts_with(kSaidAtTheEnd)) {
      error = line.substr(kSaidAtTheEnd.size());
    } else if (line.find("\"level\":\"error\"") != std::string::npos) {
      error = line;
    }
  }
  const std::string& message = error.empty() ? last : error;
  return (message.empty() ? "no output" : message) + "\n  full log: " + path;
}

}  // namespace quorate::dev
