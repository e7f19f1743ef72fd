#include "ranges/sim/run/operator.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <tuple>
#include <utility>
#include <variant>

#include "base/text.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/clients.h"
#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

constexpr std::size_t kMaxRawRanges = 24;
constexpr std::size_t kMaxTransactionalRanges = 5;

std::string command_text(const AdminCommand& command) {
  if (const auto* split = std::get_if<SplitCommand>(&command)) {
    return "split at " + join(split->keys, " ", bound_text);
  }
  if (const auto* drain = std::get_if<DrainCommand>(&command)) {
    return (drain->is_draining ? "drain " : "undrain ") + text_of(drain->node);
  }
  if (const auto* recover = std::get_if<RecoverCommand>(&command)) {
    return "recover " + text_of(recover->range);
  }
  const Step& step = std::get<StepCommand>(command).step;
  if (step.kind == Step::Kind::merge) {
    return "merge " + text_of(step.source) + " into " + text_of(step.range);
  }
  if (step.kind == Step::Kind::lead) {
    return text_of(step.leader) + " leads " + text_of(step.range);
  }
  return "move " + text_of(step.range) + " to " + text_of(step.voters);
}

/// A list that is shortened drains nodes itself, and cannot succeed if the remaining ones are drained too. And a drain
/// can leave a range with two voters, which have no quorum if one of them is damaged.
bool is_safe(const AdminCommand& command, const Server& receiver, const Cluster& cluster) {
  const auto* const drain = std::get_if<DrainCommand>(&command);
  return drain == nullptr || (!receiver.node().options().auto_join &&
                              !(drain->is_draining && std::ranges::any_of(cluster.servers(), &Server::is_in_repair)));
}

/// Picks two adjacent ranges on this server to merge, preferring the smallest source range. The result's `voters` are
/// the target's voters.
std::optional<Step> merge_on(const Server& server) {
  std::optional<Step> merge;
  std::uint64_t min = UINT64_MAX;
  for (const RangeStateMachine* left : state_machines_of(server)) {
    for (const RangeStateMachine* right : state_machines_of(server)) {
      const Descriptor& target = left->state().descriptor;
      const std::uint64_t size = right->state().size_bytes;
      const bool are_neighbours = !target.end.empty() && target.end == right->state().descriptor.start;
      if (are_neighbours && size > 0 && size < min) {
        min = size;
        merge = {.kind = Step::Kind::merge, .range = target.id, .voters = target.voters, .source = right->range()};
      }
    }
  }
  return merge;
}

/// True if a voter still has the listed descriptor, and none has given up its log.
bool must_repair_itself(const Cluster& cluster, const Descriptor& listed) {
  bool has_current_replica = false;
  for (const Server* server : cluster.members()) {
    const RangeStateMachine* const replica = state_machine_of(*server, listed.id);
    if (replica != nullptr && listed.has_voter(server->id())) {
      if (status_of(*server, listed.id)->loss.kind != consensus::Loss::Kind::none) {
        return false;
      }
      has_current_replica |= replica->state().descriptor == listed;
    }
  }
  return has_current_replica;
}

std::vector<NodeId> lost_nodes(const Cluster& cluster, const KeySpace& key_space) {
  std::vector<NodeId> lost;
  for (const NodeView& node : key_space.nodes()) {
    if (cluster.find_member(node.id) == nullptr) {
      lost.push_back(node.id);
    }
  }
  return lost;
}

}  // namespace

// ---- admin commands-------------------------------------------------------------------------------------

void Operator::start(Duration time) {
  end_ = cluster_.now() + time;
  issue_command(0);
}

void Operator::delete_set_aside(std::uint64_t) {
  constexpr int kElectionTimeoutsBetweenDeletions = 7;
  for (const Server* server : cluster_.servers(&Server::is_running)) {
    for (KeySpace* key_space : server->is_member() ? key_spaces_of(*server) : std::vector<KeySpace*>()) {
      for (const RangeState& state : key_space->set_aside()) {
        std::ignore = key_space->read_set_aside(state.descriptor.id, "");  // the deletion may overtake the read
        if (ranges_.erasure_check().delete_set_aside(*key_space, state.descriptor.id)) {
          cluster_.log_event("the operator deletes " + text_of(state.descriptor.id) + " on " + server->name());
        }
      }
    }
  }
  cluster_.schedule(kElectionTimeoutsBetweenDeletions * cluster_.election_timeout(),
                    Callback<>::to<&Operator::delete_set_aside>(this));
}

void Operator::issue_command(std::uint64_t) {
  if (cluster_.now() >= end_) {
    return;
  }
  cluster_.schedule(cluster_.election_timeout() * static_cast<int>(random_.between(0, 15)) / 10,
                    Callback<>::to<&Operator::issue_command>(this));
  if (const Server* const server = cluster_.any_server(random_)) {
    for (KeySpace* key_space : key_spaces_of(*server)) {
      if (std::optional<AdminCommand> command = draw_command(*key_space);
          command && is_safe(*command, *server, cluster_)) {
        send(*server, std::move(*command), key_space->options().kind);
      }
      if (random_.chance(1, 20)) {
        send_invalid_command(*server, *key_space);
      }
      const std::vector<RangeView> views = key_space->ranges();
      const auto without_leader = std::ranges::find(views, NodeId(), &RangeView::leader);
      if (without_leader != views.end() && random_.chance(1, 4)) {
        request_plan(*server, *key_space, {without_leader->descriptor->id});
      }
    }
  }
}

std::optional<AdminCommand> Operator::draw_command(const KeySpace& known) {
  const bool is_raw = known.options().kind == KeySpaceKind::raw;
  const auto any_key = [&] {
    const std::string key = key_of(random_.between(0, kKeys - 1));
    return is_raw ? key : mvcc::encode_bound(key);
  };
  const RangeEntry* const entry = known.range_table().find(any_key());
  const std::vector<NodeView> nodes = known.nodes();
  if (entry == nullptr || nodes.empty()) {
    return std::nullopt;
  }
  const Descriptor& range = entry->descriptor;
  const std::uint64_t choice = random_.between(0, 19);
  if (choice < 5 && known.range_table().ranges.size() < (is_raw ? kMaxRawRanges : kMaxTransactionalRanges)) {
    std::set<std::string> keys;
    do {
      keys.insert(any_key());
    } while (random_.chance(1, 2));
    return SplitCommand{{keys.begin(), keys.end()}};
  }
  if (const RangeEntry* const right = known.range_table().find(range.end); choice < 10 && !range.end.empty()) {
    return StepCommand{{.kind = Step::Kind::merge, .range = range.id, .source = right->descriptor.id}};
  }
  if (choice < (is_raw ? 16 : 12)) {
    return StepCommand{draw_move(range, nodes)};
  }
  if (choice < (is_raw ? 18 : 19)) {
    const NodeId leader = range.voters[random_.between(0, range.voters.size() - 1)];
    return StepCommand{{.kind = Step::Kind::lead, .range = range.id, .leader = leader}};
  }
  const auto draining = std::ranges::find_if(nodes, &NodeView::is_draining);
  const NodeView& node = draining != nodes.end() ? *draining : nodes[random_.between(0, nodes.size() - 1)];
  return DrainCommand{node.id, !node.is_draining};
}

/// Returns a move of `range` to random nodes, which may be down or may have just lost their replica.
Step Operator::draw_move(const Descriptor& range, const std::vector<NodeView>& nodes) {
  Step step{.kind = Step::Kind::move, .range = range.id};
  for (const NodeView& node : nodes) {
    step.voters.push_back(node.id);
  }
  while (step.voters.size() > ranges_.options().placement.replicas) {
    step.voters.erase(step.voters.begin() + static_cast<std::ptrdiff_t>(random_.between(0, step.voters.size() - 1)));
  }
  return step;
}

void Operator::log_command(const Server& server, const std::string& text) {
  cluster_.log_event("order " + std::to_string(++commands_) + " to " + text_of(server.id()) + ": " + text);
}

Instant Operator::deadline_on(const Server& server) const { return server.now() + 4 * cluster_.election_timeout(); }

void Operator::send(const Server& server, AdminCommand command, KeySpaceKind kind) {
  log_command(server, command_text(command));
  key_space_of(server, kind)
      .run_admin_command(std::move(command), deadline_on(server),
                         Callback<const Status&>::to<&Operator::on_command_ended>(this, commands_));
}

void Operator::on_command_ended(std::uint64_t number, const Status& status) {
  cluster_.log_event("order " + std::to_string(number) + ": " + (status ? "done" : status.error().text));
  cluster_.trace({status ? "sim.order_done" : "sim.order_failed"});
}

void Operator::drain(const Server& member, const Server& leaving) {
  for (const KeySpace* key_space : key_spaces_of(member)) {
    for (const NodeView& node : key_space->nodes()) {
      if (node.is_draining != (node.id == leaving.id())) {
        send(member, DrainCommand{node.id, !node.is_draining}, key_space->options().kind);
      }
    }
  }
}

// ---- commands that must change nothing ------------------------------------------------------------------

void Operator::send_invalid_command(const Server& server, KeySpace& key_space) {
  const RangeTable& table = key_space.range_table();
  if (table.ranges.empty()) {
    return;
  }
  const RangeId range = table.ranges.begin()->second.descriptor.id;
  const RangeId unknown_range(range.value() + 10'000);
  const NodeId unknown_node(10'000);
  const std::vector<AdminCommand> invalid = {
      SplitCommand{{std::string(kMaxKeyBytes + 1, 'k')}},
      StepCommand{{.kind = Step::Kind::lead, .range = unknown_range, .leader = server.id()}},
      StepCommand{{.kind = Step::Kind::lead, .range = range, .leader = unknown_node}},
      StepCommand{{.kind = Step::Kind::move, .range = range, .voters = {server.id(), server.id()}}},
      StepCommand{{.kind = Step::Kind::move, .range = range, .voters = {unknown_node}}},
      StepCommand{{.kind = Step::Kind::merge, .range = range, .source = unknown_range}},
      StepCommand{{.kind = Step::Kind::merge, .range = range, .source = range}},
      DrainCommand{unknown_node, /*is_draining=*/true},
      RecoverCommand{unknown_range}};
  const AdminCommand& command = invalid[random_.between(0, invalid.size() - 1)];
  log_command(server, "invalid: " + command_text(command).substr(0, 40));
  key_space.run_admin_command(command, deadline_on(server),
                              Callback<const Status&>::to<&Operator::on_invalid_command_ended>(this, commands_));
}

void Operator::on_invalid_command_ended(std::uint64_t number, const Status& status) {
  cluster_.check(status ? "RG-9: the invalid order " + std::to_string(number) + " succeeds" : "");
}

void Operator::request_plan(const Server& server, KeySpace& key_space, RecoverCommand command) {
  log_command(server, "dry run: " + command_text(command));
  dry_runs_[commands_] = command;
  key_space.plan_recovery(std::move(command), deadline_on(server),
                          Callback<const Result<RecoveryPlan>&>::to<&Operator::on_plan>(this, commands_));
}

void Operator::on_plan(std::uint64_t number, const Result<RecoveryPlan>& plan) {
  const std::vector<NodeId> lost = dry_runs_.extract(number).mapped().lost;
  if (!plan || plan->copies.empty()) {
    return;
  }
  cluster_.trace({"sim.recovery_planned"});
  const std::vector<Copy>& copies = plan->copies;
  const auto do_not_meet = [](const Copy& left, const Copy& right) {
    return left.end.empty() || left.end != right.start;
  };
  const auto is_unusable = [&](NodeId node) { return node.is_none() || std::ranges::count(lost, node) != 0; };
  const auto is_running = [this](NodeId node) { return cluster_.server(node).is_running(); };
  const auto fail = [&](const char* flaw) {
    cluster_.fail("RG-9: the plan of order " + std::to_string(number) + flaw);
  };
  if (std::ranges::adjacent_find(copies, do_not_meet) != copies.end()) {
    fail(" has a gap or an overlap");
  } else if (std::ranges::any_of(copies, is_unusable, &Copy::node)) {
    fail(" takes keys from a lost node");
  } else if (std::ranges::any_of(lost, is_running)) {
    fail(" accepts that a running node is lost");
  }
}

// ---- scenarios ------------------------------------------------------------------------------------------

void Operator::let_voters_miss_split() {
  const Duration timeout = cluster_.election_timeout();
  const std::string key = key_of(random_.between(kKeys / 2, kKeys - 1));
  const Server* const requested = cluster_.any_server(random_);
  const std::optional<RangeView> range = requested == nullptr ? std::nullopt : key_space_of(*requested).locate(key);
  if (!range || range->leader.is_none() || range->descriptor->voters.size() != 3) {
    return;
  }
  const Descriptor parent = *range->descriptor;
  const Server& leader = cluster_.server(range->leader);
  std::vector<NodeId> followers = parent.voters;
  std::erase(followers, leader.id());
  Server& first = cluster_.server(followers.front());
  Server& second = cluster_.server(followers.back());
  cluster_.end(first, false);
  cluster_.run_for(2 * timeout);
  const std::size_t before = ranges_.present().size();
  send(leader, SplitCommand{{key}});
  cluster_.run_until(2 * timeout, [&] { return ranges_.present().size() > before; });
  cluster_.end(second, false);
  for (const Server* other : cluster_.servers([&](const Server& one) { return &one != &leader; })) {
    cluster_.network().block(other->number(), first.number());
  }
  cluster_.run_for(timeout * static_cast<int>(random_.between(1, 5)));
  cluster_.start(first);
  cluster_.run_for(timeout * static_cast<int>(random_.between(1, 5)));
  if (random_.chance(1, 2)) {
    replace_voter(parent, second, leader);
  }
  cluster_.start(second);
  cluster_.run_for(3 * timeout);
  cluster_.network().heal_all();
  cluster_.trace({"sim.split_missed"});
}

void Operator::replace_voter(const Descriptor& range, const Server& voter, const Server& requested) {
  const Server* const spare =
      cluster_.any<Server>(random_, [&](const Server& one) { return one.is_member() && !range.has_voter(one.id()); });
  if (spare == nullptr) {
    return;
  }
  std::vector<NodeId> voters = range.voters;
  std::ranges::replace(voters, voter.id(), spare->id());
  std::ranges::sort(voters);
  send(requested, StepCommand{{.kind = Step::Kind::move, .range = range.id, .voters = voters}});
  cluster_.run_for(cluster_.election_timeout());
}

void Operator::lose_two_servers() {
  if (!ranges_.has_first_ranges()) {
    return;  // there is nothing to recover, and the first range would wait for the lost members until they are removed
  }
  // Set up two hard cases for recovery: a survivor that was down and has missed splits and merges, and survivors that
  // have crashed and have their last writes only in their logs.
  Server* const away = random_.chance(2, 3) ? cluster_.any_server(random_) : nullptr;
  std::vector<NodeId> victims;
  if (away != nullptr) {
    const std::optional<Step> merge = merge_on(*away);
    cluster_.log_event("the operator stops " + text_of(away->id()));
    cluster_.end(*away, false);
    if (const Server* other = cluster_.any_server(random_); other != nullptr && merge) {
      send(*other, StepCommand{{.kind = Step::Kind::merge, .range = merge->range, .source = merge->source}});
      victims = merge->voters;
      std::erase(victims, away->id());
    }
    cluster_.run_for(cluster_.election_timeout() * static_cast<int>(random_.between(1, 4)));
  }
  // Two random servers often share no range, which leaves nothing to recover.
  if (const std::vector<const RangeState*> present = ranges_.present();
      victims.size() < 2 && !present.empty() && random_.chance(3, 4)) {
    victims = present[random_.between(0, present.size() - 1)]->descriptor.voters;
  }
  std::vector<NodeId> lost;
  while (lost.size() < 2) {
    const std::vector<Server*> servers = cluster_.servers();
    Server& server =
        victims.size() >= 2 ? cluster_.server(victims[lost.size()]) : *servers[random_.between(0, servers.size() - 1)];
    lost.push_back(server.id());
    cluster_.trace({"sim.node_lost"});
    cluster_.lose(server);
  }
  std::ranges::sort(lost);
  const bool all_crash = random_.chance(1, 2);
  for (Server* server : cluster_.servers([&](const Server& one) { return all_crash || &one == away; })) {
    if (server->is_running()) {
      cluster_.end(*server, false);
    }
    cluster_.start(*server);
  }
  // The operator lets the faults end first, and gives the other servers time to repair what they can.
  cluster_.run_for(end_ - cluster_.now() + 10 * cluster_.election_timeout());
  ranges_.note_survivors();
  cluster_.retry("recover the ranges", cluster_.election_timeout() / 2, [&] {
    const Server* const requested = cluster_.any_server(random_);
    if (requested == nullptr) {
      return false;
    }
    const Server& server = *requested;
    bool is_done = true;
    for (const auto& [start, entry] : key_space_of(server).range_table().ranges) {
      const Descriptor& range = entry.descriptor;
      if (cluster_.leader_of(group_of(range.id)) == nullptr ||
          key_space_of(server).range_table().has_gap_after(range)) {
        RecoverCommand dry_run{range.id, lost};
        if (random_.chance(1, 4)) {
          dry_run.lost.push_back(server.id());
        }
        request_plan(server, key_space_of(server), std::move(dry_run));
        send(server, RecoverCommand{range.id, lost});
        is_done = false;
      }
    }
    return is_done;
  });
}

void Operator::take_range_from(RangeId range, const Server& host) {
  constexpr int kAttempts = 8;
  const bool prefers_merge = random_.chance(4, 5);
  for (int left = kAttempts; left > 0; --left) {
    cluster_.run_for(4 * cluster_.election_timeout());
    const Server* const server = cluster_.any_server(random_);
    const RangeEntry* const entry = server == nullptr ? nullptr : key_space_of(*server).range_table().find(range);
    if (entry == nullptr) {
      return;
    }
    std::vector<NodeView> others = key_space_of(*server).nodes();
    std::erase_if(others, [&host](const NodeView& node) { return node.id == host.id(); });
    const auto& all = key_space_of(*server).range_table().ranges;
    const auto listed = all.find(entry->descriptor.start);
    if (listed != all.begin() && (prefers_merge || others.size() < entry->descriptor.voters.size())) {
      const RangeId target = std::prev(listed)->second.descriptor.id;
      send(*server, StepCommand{{.kind = Step::Kind::merge, .range = target, .source = range}});
    } else if (entry->descriptor.has_member(host.id())) {
      send(*server, StepCommand{draw_move(entry->descriptor, others)});
    }
  }
}

std::string Operator::recover_from_rollback() {
  std::string wrong;
  const Server* chosen = nullptr;
  for (const Server* server : cluster_.members()) {
    if (server->host().history().quarantine) {
      return {};  // the rejoin comes first
    }
    chosen = server;
  }
  for (const Server* server : cluster_.members()) {
    for (const KeySpace* key_space : key_spaces_of(*server)) {
      for (const auto& [start, entry] : key_space->range_table().ranges) {
        const Descriptor& range = entry.descriptor;
        const Server* const leader = cluster_.find_member(key_space->view_of(entry).leader);
        const RangeStateMachine* const led = leader == nullptr ? nullptr : state_machine_of(*leader, range.id);
        if (led == nullptr || key_space->range_table().has_gap_after(range)) {
          wrong = text_of(server->id()) + " knows no leader for the keys of " + text_of(range);
          if (server == chosen && (led != nullptr || !must_repair_itself(cluster_, range))) {
            send(*server, RecoverCommand{range.id, lost_nodes(cluster_, *key_space)}, kind_of(range.id));
          }
        } else if (led->state().descriptor != range || led->state().merge) {
          wrong = text_of(server->id()) + " lists " + text_of(range) + ", but its leader has " + text_of(led->state());
        }
      }
    }
  }
  return wrong;
}

}  // namespace quorate::ranges::simulated
