#include "ranges/sim/operator.h"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <variant>

#include "base/text.h"
#include "node/health/evaluation.h"
#include "ranges/mvcc/key_encoding.h"
#include "ranges/sim/clients.h"
#include "ranges/sim/event_text.h"

namespace quorate::ranges::simulated {
namespace {

using service::MemberChange;

constexpr int kElectionTimeoutsForAChange = 200;  // longer than all faults of a run
constexpr std::size_t kMaxRawRanges = 24;
constexpr std::size_t kMaxTransactionalRanges = 5;
constexpr std::size_t kMaxMembers = 6;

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
  return step.kind == Step::Kind::merge  ? "merge " + text_of(step.source) + " into " + text_of(step.range)
         : step.kind == Step::Kind::lead ? text_of(step.leader) + " leads " + text_of(step.range)
                                         : "move " + text_of(step.range) + " to " + text_of(step.voters);
}

/// Picks two adjacent ranges on this server to merge, preferring the smallest source range. The result's `voters` are
/// the target's voters.
std::optional<Step> merge_on(const Server& server) {
  std::optional<Step> merge;
  std::uint64_t min = UINT64_MAX;
  for (const RangeStateMachine* left : server.state_machines()) {
    for (const RangeStateMachine* right : server.state_machines()) {
      const Descriptor& target = left->state().descriptor;
      const std::uint64_t size = right->state().size_bytes;
      if (!target.end.empty() && target.end == right->state().descriptor.start && size > 0 && size < min) {
        min = size;
        merge = {.kind = Step::Kind::merge, .range = target.id, .voters = target.voters, .source = right->range()};
      }
    }
  }
  return merge;
}

}  // namespace

// ---- admin commands-------------------------------------------------------------------------------------

void Operator::start(Duration time) {
  end_ = cluster_.now() + time;
  issue_command(0);
}

void Operator::issue_command(std::uint64_t) {
  if (cluster_.now() >= end_) {
    return;
  }
  cluster_.schedule(cluster_.election_timeout() * static_cast<int>(random_.between(0, 15)) / 10,
                    Callback<>::to<&Operator::issue_command>(this));
  if (const Server* const server = cluster_.any_server(random_)) {
    for (const KeySpace* key_space : server->key_spaces()) {
      if (std::optional<AdminCommand> command = draw_command(*key_space)) {
        send(*server, std::move(*command), key_space->options().kind);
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
  while (step.voters.size() > cluster_.options().placement.replicas) {
    step.voters.erase(step.voters.begin() + static_cast<std::ptrdiff_t>(random_.between(0, step.voters.size() - 1)));
  }
  return step;
}

void Operator::send(const Server& server, AdminCommand command, KeySpaceKind kind) {
  cluster_.log_event("order " + std::to_string(++commands_) + " to " + text_of(server.id()) + ": " +
                     command_text(command));
  const Instant deadline = server.node().environment().clock.now() + 4 * cluster_.election_timeout();
  server.key_space(kind).run_admin_command(std::move(command), deadline,
                                           Callback<const Status&>::to<&Operator::on_command_ended>(this, commands_));
}

void Operator::on_command_ended(std::uint64_t number, const Status& status) {
  cluster_.log_event("order " + std::to_string(number) + ": " + (status ? "done" : status.error().text));
  cluster_.trace({status ? "sim.order_done" : "sim.order_failed"});
}

// ---- servers --------------------------------------------------------------------------------------------

void Operator::change_servers() {
  const std::vector<Server*> servers = cluster_.servers();
  Server& server = *servers[random_.between(0, servers.size() - 1)];
  const bool can_add = servers.size() < kMaxMembers && cluster_.next_id().value() <= Cluster::kMaxServers;
  if (can_add && cluster_.has_first_ranges() && random_.chance(1, 3)) {
    replace_server(server);
  } else if (can_add && (servers.size() <= cluster_.options().placement.replicas || random_.chance(1, 3))) {
    add_server();
  } else if (servers.size() > cluster_.options().placement.replicas && random_.chance(1, 2)) {
    remove_server(server);
  } else if (servers.size() > cluster_.options().placement.replicas && can_lose_one()) {
    lose(server);
    if (random_.chance(1, 2)) {
      remove_server(server);
    }
  }
}

void Operator::let_voters_miss_split() {
  const Duration timeout = cluster_.election_timeout();
  const std::string key = key_of(random_.between(kKeys / 2, kKeys - 1));
  const Server* const requested = cluster_.any_server(random_);
  const std::optional<RangeView> range = requested == nullptr ? std::nullopt : requested->key_space().locate(key);
  if (!range || range->leader.is_none() || range->descriptor->voters.size() != 3) {
    return;
  }
  const Server& leader = cluster_.server(range->leader);
  std::vector<NodeId> followers = range->descriptor->voters;
  std::erase(followers, leader.id());
  Server& first = cluster_.server(followers.front());
  Server& second = cluster_.server(followers.back());
  cluster_.end(first, false);
  cluster_.run_for(2 * timeout);
  const std::size_t before = cluster_.present().size();
  send(leader, SplitCommand{{key}});
  cluster_.run_until(2 * timeout, [&] { return cluster_.present().size() > before; });
  cluster_.end(second, false);
  for (const Server* other : cluster_.servers([&](const Server& one) { return &one != &leader; })) {
    cluster_.network().block(other->number(), first.number());
  }
  for (Server* returning : {&first, &second}) {
    cluster_.run_for(timeout * static_cast<int>(random_.between(1, 5)));
    cluster_.start(*returning);
  }
  cluster_.run_for(3 * timeout);
  cluster_.network().heal_all();
  cluster_.trace({"sim.split_missed"});
}

bool Operator::may_stop(const Server& server) {
  const auto objection = std::make_shared<std::optional<std::string>>();
  if (const Server* const requested = cluster_.any_server(random_)) {
    requested->node().check_stop(server.id(), [objection](const std::string& reason) { *objection = reason; });
    cluster_.run_until(4 * cluster_.election_timeout(), [&] { return objection->has_value(); });
    cluster_.log_event("may " + text_of(server.id()) + " stop? " + objection->value_or("no answer"));
  }
  return *objection == "";
}

void Operator::replace_server(Server& server) {
  if (has_lost_one_ || !may_stop(server)) {
    return;
  }
  lose(server);
  cluster_.trace({"sim.node_replaced"});
  remove_server(server);
  const NodeId id = cluster_.next_id();
  add_server();
  if (cluster_.has_failed()) {
    return;
  }
  const Server& added = cluster_.server(id);
  const auto is_ready = [&added] {
    return added.is_running() &&
           std::ranges::all_of(health::check_services(added.node().health().report()),
                               [](const health::ServiceCheck& one) { return one.failure.empty(); });
  };
  // A real script may probe readiness at any moment, so for the first election timeout, probe after every event.
  cluster_.run_until(cluster_.election_timeout(), is_ready);
  retry("see " + text_of(id) + " become ready", [&](const Server&) { return is_ready(); });
  for (const KeySpace* key_space : is_ready() ? added.key_spaces() : std::vector<KeySpace*>()) {
    cluster_.check(key_space->ranges().empty() ? "RG-8: " + text_of(id) + " is ready before it knows the ranges" : "");
    for (const RangeView& range : key_space->ranges()) {
      cluster_.check(range.descriptor->has_voter(server.id())
                         ? "RG-8: " + text_of(id) + " is ready before the repair of " + text_of(*range.descriptor)
                         : "");
    }
  }
  has_lost_one_ = false;
}

void Operator::add_server() {
  const NodeId id = cluster_.next_id();
  cluster_.log_event("the operator adds " + text_of(id));
  std::vector<NodeId> members;
  retry("add " + text_of(id), [&](const Server& server) {
    members = members_at(server);
    if (std::ranges::binary_search(members, id)) {
      return true;
    }
    request_change(server, {.kind = MemberChange::Kind::add_learner, .node = id, .urls = sim::peer_url_of(id)});
    return false;
  });
  if (!cluster_.has_failed()) {
    Server& server = cluster_.add_server(members, false);
    server.directory().disk->behaviour.writes_in_order = true;
    cluster_.start(server);
    cluster_.trace({"sim.node_added"});
  }
}

/// Drains the server, and requests its removal without waiting. The cluster must refuse while a range still needs it.
void Operator::remove_server(Server& leaving) {
  cluster_.log_event("the operator drains and removes " + text_of(leaving.id()));
  leaving.is_leaving = true;
  bool is_removed = false;
  retry("remove " + text_of(leaving.id()), [&](Server& server) {
    const auto& urls = server.node().member_sync().members().stored_urls();
    is_removed = urls.contains(leaving.id()) && !members_at(server).empty() &&
                 !std::ranges::binary_search(members_at(server), leaving.id());
    if (!is_removed && &server != &leaving) {
      for (const KeySpace* key_space : server.key_spaces()) {
        for (const NodeView& node : key_space->nodes()) {
          // Drain only the leaving node, so that all other nodes can take its replicas.
          if (node.is_draining != (node.id == leaving.id())) {
            send(server, DrainCommand{node.id, !node.is_draining}, key_space->options().kind);
          }
        }
      }
      request_change(server, {.kind = MemberChange::Kind::remove, .node = leaving.id()});
    }
    return is_removed;
  });
  // The removed server may remain a voter in another group a little longer, until it learns of its removal and exits.
  // It would never exit if its replacement were lost, so the operator stops the removed server after some time.
  const Instant switch_off_at = cluster_.now() + kElectionTimeoutsForAChange / 2 * cluster_.election_timeout();
  for (const KeySpaceOptions& options : cluster_.key_space_options()) {
    retry("see " + text_of(leaving.id()) + " leave the directory", [&](Server& server) {
      if (cluster_.now() > switch_off_at && !leaving.is_gone) {
        cluster_.end(leaving, true);
        leaving.is_gone = true;
        return false;
      }
      const consensus::CoreStatus range_table = server.node().host().status(range_table_group(options.kind));
      return range_table.role == consensus::Role::leader && !range_table.is_changing_members &&
             !range_table.membership.contains(leaving.id());
    });
  }
  if (!leaving.is_gone) {
    cluster_.end(leaving, true);
    leaving.is_gone = true;
  }
  cluster_.trace({"sim.node_removed"});
}

bool Operator::can_lose_one() const {
  const auto has_three = [this](const RangeState* range) {
    const std::vector<NodeId>& voters = range->descriptor.voters;
    return voters.size() >= 3 &&
           std::ranges::none_of(voters, [this](NodeId id) { return cluster_.server(id).is_gone; });
  };
  const auto knows_three_voters = [](const Server* server) {
    const auto range_table_has_three = [server](const KeySpace* one) {
      return server->node().host().status(range_table_group(one->options().kind)).membership.voters.size() >= 3;
    };
    return server->node().member_sync().members().status().membership.voters.size() >= 3 &&
           std::ranges::all_of(server->key_spaces(), range_table_has_three);
  };
  const std::vector<Server*> running = cluster_.servers(&Server::is_running);
  return !has_lost_one_ && cluster_.has_first_ranges() && std::ranges::all_of(cluster_.present(), has_three) &&
         !running.empty() && std::ranges::all_of(running, knows_three_voters);
}

void Operator::lose(Server& server) {
  cluster_.log_event(text_of(server.id()) + " is lost for good");
  cluster_.trace({"sim.node_lost"});
  cluster_.end(server, true);
  server.is_gone = true;
  has_lost_one_ = true;
}

void Operator::lose_two_servers() {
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
  std::vector<NodeId> lost;
  while (lost.size() < 2) {
    const std::vector<Server*> servers = cluster_.servers();
    Server& server =
        victims.size() >= 2 ? cluster_.server(victims[lost.size()]) : *servers[random_.between(0, servers.size() - 1)];
    lost.push_back(server.id());
    lose(server);
  }
  std::ranges::sort(lost);
  const bool all_crash = random_.chance(1, 2);
  for (Server* server : cluster_.servers([&](const Server& one) { return all_crash || &one == away; })) {
    if (server->is_running()) {
      cluster_.end(*server, false);
    }
    server->directory().disk->behaviour = {.writes_in_order = true};  // a disk that fails would prevent the start
    cluster_.start(*server);
  }
  const auto has_leader = [this](RangeId range) {
    return !cluster_
                .servers([&](const Server& server) {
                  const auto status = server.is_running() ? server.status_of(range) : std::nullopt;
                  return status && status->role == consensus::Role::leader;
                })
                .empty();
  };
  // The operator lets the faults end first, and gives the other servers time to repair what they can.
  cluster_.run_for(end_ - cluster_.now() + 10 * cluster_.election_timeout());
  cluster_.note_survivors();
  retry("recover the ranges", [&](Server& server) {
    bool is_done = true;
    for (const auto& [start, entry] : server.key_space().range_table().ranges) {
      const Descriptor& range = entry.descriptor;
      if (!has_leader(range.id) || server.key_space().range_table().has_gap_after(range)) {
        send(server, RecoverCommand{range.id, lost});
        is_done = false;
      }
    }
    return is_done;
  });
}

std::vector<NodeId> Operator::members_at(const Server& server) {
  const consensus::CoreStatus status = server.node().member_sync().members().status();
  return status.is_changing_members ? std::vector<NodeId>() : status.membership.all_nodes();
}

void Operator::request_change(const Server& server, const MemberChange& change) {
  const Instant deadline = server.node().environment().clock.now() + cluster_.election_timeout();
  server.node().member_sync().members().change(change, deadline,
                                               service::ResponseCallback::to<&Operator::on_response>(this));
}

void Operator::on_response(std::uint64_t, const service::Response& response) {
  cluster_.log_event("the change of members has outcome " + std::to_string(std::to_underlying(response.outcome)));
}

void Operator::retry(const std::string& what, const std::function<bool(Server&)>& attempt) {
  const Instant limit = cluster_.now() + kElectionTimeoutsForAChange * cluster_.election_timeout();
  while (!cluster_.has_failed()) {
    if (Server* const server = cluster_.any_server(random_); server != nullptr && attempt(*server)) {
      return;
    }
    if (cluster_.now() > limit) {
      cluster_.fail("V-11: the operator cannot " + what + cluster_.describe());
    }
    cluster_.run_for(cluster_.election_timeout() / 2);
  }
}

}  // namespace quorate::ranges::simulated
