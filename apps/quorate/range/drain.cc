// `quorate range drain`: empties a node, and removes it from the cluster. `undrain` cancels a drain.

#include "range/drain.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "base/size_text.h"
#include "base/text.h"
#include "cluster/status.h"
#include "codec/json.h"
#include "etcd/rpc.pb.h"
#include "range/subcommands.h"
#include "server/command_line/output.h"

namespace quorate::range_cli {
namespace {

/// Returns "replicas" or, if there are several key spaces, a phrase such as "transactional replicas".
std::string replicas_word(const RangeClient& client) {
  return (client.key_spaces().size() > 1 ? std::string(ranges::adjective_of(client.kind())) + " " : "") + "replicas";
}

Status check_room(const RangeClient& client, const ranges::NodeTotals& drained) {
  const auto others = static_cast<std::uint64_t>(std::ranges::count_if(
      client.nodes().nodes, [&drained](const auto& one) { return one.is_usable() && one.node.id != drained.node.id; }));
  if (drained.replicas == 0 || others >= client.nodes().replicas) {
    return {};
  }
  return fail(ErrorCode::invalid,
              "the " + std::to_string(drained.replicas) + " " + replicas_word(client) + " of " + drained.node.name +
                  " cannot be moved: each range needs " + std::to_string(client.nodes().replicas) + " nodes, and " +
                  std::to_string(others) + " others can take replicas. Add a node first: `quorate serve --join`");
}

/// The node's state and totals in one key space.
struct Share {
  ranges::KeySpaceKind kind;
  ranges::NodeTotals totals;
};

/// Looks up the node in each key space, and fails if it is in none. A node that was lost before a key space was
/// bootstrapped is not in that key space.
Result<std::vector<Share>> find_shares(RangeClient& client, std::string name) {
  std::vector<Share> shares;
  Error unknown;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    const Result<const ranges::NodeTotals*> found = client.find_node(name);
    if (found) {
      shares.push_back({kind, **found});
      name = hex((*found)->node.id.value());
    } else if (found.error().code == ErrorCode::not_found) {
      unknown = found.error();
    } else {
      return std::unexpected(found.error());
    }
  }
  if (shares.empty()) {
    return std::unexpected(unknown);
  }
  return shares;
}

/// Starts or cancels the drain in all key spaces. A drain starts only if each key space has enough other nodes for the
/// replicas.
Status set_draining(RangeClient& client, const std::vector<Share>& shares, bool is_draining) {
  if (is_draining) {
    for (const Share& share : shares) {
      client.use(share.kind);
      QUORATE_TRY(check_room(client, share.totals));
    }
  }
  for (const Share& share : shares) {
    client.use(share.kind);
    QUORATE_TRY(
        client.run_admin_command(ranges::DrainCommand{.node = share.totals.node.id, .is_draining = is_draining}));
  }
  return {};
}

/// Waits until the node has no replicas. The timeout restarts whenever a replica leaves the node.
Status wait_until_empty(RangeClient& client, const std::string& id, std::uint64_t at_first) {
  Progress progress;
  for (std::uint64_t min = at_first; min > 0;) {
    const auto check_drained = [&]() -> Status {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      QUORATE_TRY(client.refresh_nodes());
      const Result<const ranges::NodeTotals*> found = client.find_node(id);
      QUORATE_TRY(found);
      const ranges::NodeTotals& node = **found;
      QUORATE_TRY(check_room(client, node));
      const std::string left = node.node.name + " has " + std::to_string(node.replicas) + " of " +
                               std::to_string(at_first) + " " + replicas_word(client) + " left (" +
                               size_text(node.size_bytes) + "), and leads " + std::to_string(node.leaders);
      if (node.replicas >= min) {
        return fail(ErrorCode::busy, left);
      }
      min = node.replicas;
      progress.report(left);
      return {};
    };
    QUORATE_TRY(client.repeat(check_drained));
  }
  return {};
}

/// Waits for the cluster to promote a learner in place of the draining voter, then removes the node. If there is no
/// usable learner, the node is removed while it is still a voter.
Status try_to_remove(RangeClient& client, NodeId node, const std::string& name) {
  ClusterClient cluster = client.cluster();
  const Result<MembershipView> view = cluster.fetch_view();
  if (!view) {
    return fail(ErrorCode::busy, view.error().text);
  }
  if (view->find(node.value()) == nullptr) {
    return {};
  }
  QUORATE_TRY(client.refresh_nodes());
  const bool has_successor = std::ranges::any_of(client.nodes().nodes, [&view](const ranges::NodeTotals& one) {
    return one.is_usable() && one.node.health == ranges::NodeView::Health::up && !view->votes(one.node.id.value());
  });
  if (view->votes(node.value()) && has_successor) {
    return fail(ErrorCode::busy, name + " is empty; transferring its vote to another node");
  }
  etcdserverpb::MemberRemoveRequest request;
  request.set_id(node.value());
  const Result<std::string> removed = cluster.change("/etcdserverpb.Cluster/MemberRemove", request);
  return removed ? Status() : fail(ErrorCode::busy, name + " is empty, but not removed yet: " + removed.error().text);
}

Status print_drain_state(const ranges::NodeView& node, const Options& options, std::string_view state,
                         const std::string& text) {
  print_line(options.is_json()
                 ? json::Object().text("id", hex(node.id.value())).text("name", node.name).text("state", state).done()
                 : node.name + text);
  return {};
}

bool is_among(const std::vector<NodeId>& nodes, NodeId node) { return std::ranges::count(nodes, node) != 0; }

/// can_drain() for the client's current key space.
Result<bool> can_drain_key_space(RangeClient& client, const std::vector<NodeId>& leaving) {
  QUORATE_TRY(client.refresh_nodes());
  std::vector<NodeId> staying;
  std::uint64_t usable = 0;
  for (const ranges::NodeTotals& one : client.nodes().nodes) {
    if (!is_among(leaving, one.node.id) && one.node.health == ranges::NodeView::Health::up) {
      staying.push_back(one.node.id);
      usable += one.is_usable() ? 1U : 0U;
    }
  }
  const bool has_room = usable >= client.nodes().replicas;
  Result<bool> result = has_room;
  const auto check = [&](const ranges::RangeReport& range) {
    const std::vector<NodeId>& voters = range.descriptor.voters;
    if (!result || std::ranges::find_first_of(voters, leaving) == voters.end()) {
      return;
    }
    const std::string name = "range " + std::to_string(range.descriptor.id.value());
    const auto left = std::ranges::count_if(voters, [&](NodeId node) { return is_among(staying, node); });
    if (range.leader.is_none()) {
      result = fail(ErrorCode::busy, name + " has no leader, so it cannot move");
    } else if (!has_room && 2 * left <= std::ssize(voters)) {
      result = fail(ErrorCode::invalid, name + " would lose its majority: it needs " +
                                            std::to_string(client.nodes().replicas) + " nodes, and " +
                                            std::to_string(usable) + " of those that stay can take replicas");
    }
  };
  if (client.nodes().ranges != 0) {
    QUORATE_TRY(client.for_each_range({.limit = UINT64_MAX}, check));
  }
  return result;
}

}  // namespace

Result<bool> can_drain(RangeClient& client, const std::vector<NodeId>& leaving) {
  bool has_room = true;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    const Result<bool> here = can_drain_key_space(client, leaving);
    QUORATE_TRY(here);
    has_room = has_room && *here;
  }
  return has_room;
}

Status begin_drain(RangeClient& client, const std::vector<NodeId>& leaving) {
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    for (const ranges::NodeTotals& one : client.nodes().nodes) {
      if (is_among(leaving, one.node.id)) {
        QUORATE_TRY(client.run_admin_command(ranges::DrainCommand{.node = one.node.id, .is_draining = true}));
      }
    }
  }
  return {};
}

Result<std::uint64_t> count_replicas(RangeClient& client, const std::vector<NodeId>& nodes) {
  std::uint64_t replicas = 0;
  for (const ranges::KeySpaceKind kind : client.key_spaces()) {
    client.use(kind);
    QUORATE_TRY(client.refresh_nodes());
    for (const ranges::NodeTotals& one : client.nodes().nodes) {
      replicas += is_among(nodes, one.node.id) ? one.replicas : 0;
    }
  }
  return replicas;
}

Status undrain_node(RangeClient& client, const Options& options) {
  const Result<std::vector<Share>> shares = find_shares(client, options.node);
  QUORATE_TRY(shares);
  QUORATE_TRY(set_draining(client, *shares, false));
  return print_drain_state(shares->front().totals.node, options, "serving", " can host replicas again");
}

Status drain_node(RangeClient& client, const Options& options) {
  const Result<std::vector<Share>> shares = find_shares(client, options.node);
  QUORATE_TRY(shares);
  const ranges::NodeView& node = shares->front().totals.node;
  const std::string id = hex(node.id.value());
  QUORATE_TRY(set_draining(client, *shares, true));
  if (options.returns_at_once) {
    return print_drain_state(node, options, "draining",
                             " is being drained; `quorate range list-nodes` shows the progress");
  }
  for (const Share& share : *shares) {
    client.use(share.kind);
    // Pass a replica count of at least 1, because 0 would skip the wait, and replicas may have arrived since the count.
    const Status empty = wait_until_empty(client, id, std::max<std::uint64_t>(share.totals.replicas, 1));
    if (!empty) {
      return fail(empty.error().code,
                  empty.error().text + ". The drain continues: repeat this command, or cancel it with `undrain`");
    }
  }
  if (!options.removes) {
    return print_drain_state(
        node, options, "drained",
        " has no replicas and will not receive any. Repeat this command with --remove to remove it from the "
        "cluster, or run `undrain` to use it again");
  }
  QUORATE_TRY(client.repeat([&] { return try_to_remove(client, node.id, node.name); }));
  return print_drain_state(
      node, options, "removed",
      " has been removed from the cluster and will stop automatically. Its data directory can be deleted");
}

}  // namespace quorate::range_cli
