#include "library/sim/operator.h"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/text.h"

namespace quorate::library::simulated {
namespace {

constexpr int kElectionTimeoutsForAChange = 300;  // time limit for a change; outlasts all faults of a run
constexpr std::size_t kMaxMembers = 5;
constexpr std::uint32_t kMaxHosts = 9;

}  // namespace

void Operator::change_members() {
  const std::vector<Server*> servers = cluster_.servers<Server>();
  const bool can_add = servers.size() < kMaxMembers && cluster_.host_count() < kMaxHosts;
  if (servers.size() > 1 && random_.chance(1, 6)) {
    demote_and_promote(*servers[random_.between(0, servers.size() - 1)]);
  } else if (can_add && (servers.size() == 1 || random_.chance(servers.size() <= 3 ? 3 : 1, 4))) {
    add_member();
  } else if (servers.size() > 1) {
    remove_member(*servers[random_.between(0, servers.size() - 1)]);
  }
}

void Operator::demote_and_promote(const Server& server) {
  const auto promote = [this](const Server& one) {
    retry_until_success("promote " + one.name(), [&one](Member& member, Done<void> done) {
      member.changes().promote(one.name(), std::move(done));
    });
  };
  promote(*cluster_.any<Server>(random_, [&server](const Server& one) { return &one != &server; }));  // it may be new
  retry_until_success("demote " + server.name(), [&server](Member& member, Done<void> done) {
    member.changes().demote(server.name(), std::move(done));
  });
  cluster_.run_for(cluster_.election_timeout() * static_cast<int>(random_.between(0, 4)));
  promote(server);
  cluster_.trace({"sim.member_demoted"});
}

Server& Operator::add_member() {
  const NodeId id = cluster_.next_id();
  std::vector<NodeId> members;
  std::size_t kind = 0;  // the new member runs the newest state machine version in use
  for (const Server* server : cluster_.servers<Server>()) {
    members.push_back(server->id());
    kind = std::max(kind, server->kind);
  }
  members.push_back(id);
  Server& server = supervisor_.add_server(members, false);
  server.kind = kind;
  if (random_.chance(1, 2)) {
    cluster_.start(server);
  }
  retry_until_success("add " + server.name(), [id](Member& member, Done<void> done) {
    member.changes().add(member_of(id), std::move(done), id);
  });
  cluster_.start(server);
  cluster_.trace({"sim.member_added"});
  cluster_.on_critical_step(server);
  return server;
}

void Operator::remove_member(Server& leaving) {
  if (cluster_.servers<Server>().size() >= 3 && random_.chance(1, 2)) {
    place_everywhere();
  } else {
    for (const v1::GroupNumber group : placed_) {
      place(group, draw_placement(&leaving));
    }
  }
  leaving.is_leaving = true;
  if (random_.chance(1, 2) && can_stop(leaving)) {
    cluster_.lose(leaving);
    cluster_.trace({"sim.member_lost"});
  }
  retry_until_success("remove " + leaving.name(), [&leaving](Member& member, Done<void> done) {
    member.changes().remove(leaving.name(), std::move(done));
  });
  cluster_.run_for(cluster_.election_timeout() * static_cast<int>(random_.chance(1, 2) ? 0 : random_.between(1, 3)));
  cluster_.lose(leaving);
  cluster_.trace({"sim.member_removed"});
}

bool Operator::can_stop(const Server& leaving) {
  const auto is_allowed = std::make_shared<std::optional<bool>>();
  if (Server* const requested = cluster_.any_server<Server>(random_); requested != nullptr) {
    requested->member()->changes().check_stop(
        leaving.name(), [is_allowed](v1::Result<void> done) { *is_allowed = static_cast<bool>(done); });
    cluster_.run_until(4 * cluster_.election_timeout(), [&] { return is_allowed->has_value(); });
  }
  return is_allowed->value_or(false);
}

void Operator::retry_until_success(const std::string& what, const std::function<void(Member&, Done<void>)>& invoke,
                                   int attempts) {
  const Instant limit = cluster_.now() + kElectionTimeoutsForAChange * cluster_.election_timeout();
  while (!cluster_.has_failed() && attempts-- > 0) {
    if (Server* const server = cluster_.any_server<Server>(random_); server != nullptr) {
      cluster_.log_event("the operator asks " + server->name() + " to " + what);
      const auto result = std::make_shared<std::optional<v1::Result<void>>>();
      invoke(*server->member(), [result](v1::Result<void> done) { *result = std::move(done); });
      const std::uint32_t process = server->process().incarnation;
      cluster_.run_until(limit - cluster_.now(), [&] { return *result || server->process().incarnation != process; });
      if (*result) {
        const v1::Result<void>& done = **result;
        cluster_.log_event("the operator hears: " + (done ? "done" : done.error().text));
        if (done) {
          return;
        }
        if (done.error().code == v1::ErrorCode::refused) {
          cluster_.fail("LB-6: the operator may not " + what + ": " + done.error().text);
        }
      }
    }
    if (cluster_.now() >= limit) {
      cluster_.fail("V-11: the operator cannot " + what + cluster_.describe());
    }
    cluster_.run_for(cluster_.election_timeout() / 2);
  }
}

void Operator::await(const std::string& what, const std::function<bool()>& is_done) {
  if (!cluster_.run_until(kElectionTimeoutsForAChange * cluster_.election_timeout(), is_done) && !is_done()) {
    cluster_.fail("V-11: the operator waits in vain until " + what + cluster_.describe());
  }
}

// ---- addresses ------------------------------------------------------------------------------------------

void Operator::move_addresses() {
  std::vector<Server*> moving = cluster_.servers<Server>(&Server::has_joined);
  if (!moving.empty() && random_.chance(2, 3)) {
    moving = {moving[random_.between(0, moving.size() - 1)]};
  }
  for (Server* server : moving) {
    if (server->is_running()) {
      supervisor_.take_down(*server, false);
    }
    server->address.address = server->name() + ":" + std::to_string(++last_port_);
    cluster_.log_event(server->name() + " moves to " + server->address.address);
  }
  for (Server* server : cluster_.servers<Server>()) {
    if (std::ranges::count(moving, server) != 0 || !server->has_joined()) {  // the others keep their old lists
      server->listed = supervisor_.addresses();
    }
    if (!server->has_joined() && server->is_running()) {
      supervisor_.take_down(*server, false);
    }
  }
  cluster_.trace({moving.size() > 1 ? "sim.all_addresses_moved" : "sim.address_moved"});
}

// ---- the group's placement ------------------------------------------------------------------------------

v1::Placement Operator::draw_placement(const Server* left_out) {
  const std::vector<Server*> servers = cluster_.servers<Server>([=](const Server& one) { return &one != left_out; });
  const Server* const first = servers[random_.between(0, servers.size() - 1)];
  v1::Placement placement;
  for (const Server* server : servers) {
    if (server == first || random_.chance(1, 2)) {
      placement.voters.push_back(server->name());
    } else if (random_.chance(1, 3)) {
      placement.learners.push_back(server->name());
    }
  }
  return placement;
}

/// A replica may lack proof after damage to its log, or after a recovery. Until it is deleted, the group cannot return.
void Operator::delete_set_aside(v1::GroupNumber group) {
  for (Server* server : cluster_.servers<Server>(&Server::is_running)) {
    if (server->is_member() && server->member()->groups().delete_set_aside(group)) {
      cluster_.log_event("the operator deletes the replica that " + server->name() + " has set aside");
    }
  }
}

void Operator::place(v1::GroupNumber group, const v1::Placement& placement, bool must_succeed) {
  placed_.insert(group);
  for (Server* server : cluster_.servers<Server>()) {
    server->may_have_tombstones = true;
  }
  retry_until_success(
      "place group " + std::to_string(group) + " on " + join(placement.voters, ",") + " with the learners " +
          join(placement.learners, ","),
      [&](Member& member, Done<void> done) {
        delete_set_aside(group);
        member.groups().admin().place(group, placement, std::move(done));
      },
      must_succeed ? INT_MAX : 1);
  cluster_.trace({"sim.group_placed"});
}

void Operator::change_groups() {
  std::set<v1::GroupNumber>& groups = supervisor_.groups;
  while (last_created_ < supervisor_.plan().groups) {
    place(++last_created_, draw_placement(nullptr));
    groups.insert(last_created_);
    cluster_.trace({"sim.group_created"});
  }
  const v1::GroupNumber group = *std::next(groups.begin(), static_cast<int>(random_.between(0, groups.size() - 1)));
  if (group != kGroup && random_.chance(1, 4)) {
    request_deletion(group);
    return;
  }
  if (Server* const slow = cluster_.any<Server>(random_); random_.chance(1, 3)) {
    slow->stall(8 * cluster_.election_timeout());
  }
  const bool must_succeed = random_.chance(1, 2);
  place(group, draw_placement(nullptr), must_succeed);
  if (!must_succeed && random_.chance(1, 2)) {
    const auto cancel = [&](Member& member, Done<void> done) {
      member.groups().admin().cancel_move(group, [this, done = std::move(done)](v1::Result<void> canceled) mutable {
        cluster_.trace({canceled ? "sim.move_canceled" : "sim.move_not_canceled"});
        done({});
      });
    };
    retry_until_success("cancel that move", cancel, 1);
  }
}

void Operator::place_everywhere() {
  v1::Placement all;
  for (const v1::Member& member : supervisor_.addresses()) {
    all.voters.push_back(member.name);
  }
  for (const v1::GroupNumber group : placed_) {
    place(group, all);
  }
}

void Operator::request_deletion(v1::GroupNumber group) {
  retry_until_success("delete group " + std::to_string(group), [group](Member& member, Done<void> done) {
    member.groups().admin().remove(group, std::move(done));
  });
  supervisor_.groups.erase(group);
  placed_.erase(group);
}

void Operator::delete_group(v1::GroupNumber group) {
  request_deletion(group);
  for (Server* server : cluster_.servers<Server>()) {
    const std::string folder = "group-" + std::to_string(group);
    await(server->name() + " has deleted the group", [&] {
      delete_set_aside(group);
      if (!server->is_member() || std::ranges::count(server->host().groups(), group, number_of) != 0) {
        return false;
      }
      return server->disk().list(folder).value_or(std::vector<std::string>()).empty() &&
             !std::filesystem::exists(supervisor_.directory() / server->name() / folder);
    });
  }
  cluster_.trace({"sim.group_deleted"});
}

// ---- recovery -------------------------------------------------------------------------------------------

void Operator::recover(Server& survivor) {
  const std::vector<Server*> others = cluster_.servers<Server>([&](const Server& one) { return &one != &survivor; });
  supervisor_.is_after_recovery = survivor.recovers = true;
  const auto has_recovered = [&survivor] { return survivor.is_member() && survivor.member()->has_recovered(); };
  while (random_.chance(1, 2) && !cluster_.has_failed()) {
    cluster_.log_event("a recovery of " + survivor.name() + " is interrupted");
    cluster_.start(survivor);
    cluster_.run_until(cluster_.election_timeout() * static_cast<int>(random_.between(0, 50)) / 100, has_recovered);
    cluster_.end(survivor, /*loses_power=*/true);
  }
  cluster_.log_event("the operator recovers " + survivor.name());
  cluster_.start(survivor);
  await(survivor.name() + " has recovered", has_recovered);
  cluster_.end(survivor, /*loses_power=*/true);
  survivor.recovers = false;
  for (Server* other : others) {
    other->is_leaving = true;
    other->listed = supervisor_.addresses();
  }
  cluster_.start_all();
  await("the former members have stopped", [&others] { return std::ranges::all_of(others, &Server::is_gone); });
  for (Server* other : others) {
    other->is_gone = false;
    cluster_.start(*other);
    cluster_.check(other->is_gone ? "" : "a removal: " + other->name() + " has forgotten it");
  }
  cluster_.trace({"sim.recovered"});
}

void Operator::recover_group(v1::GroupNumber group) {
  const auto plan = std::make_shared<v1::RecoveryPlan>();
  retry_until_success("plan the recovery of group " + std::to_string(group), [&](Member& member, Done<void> done) {
    member.groups().admin().plan_recovery(group, [plan, done = std::move(done)](auto planned) mutable {
      *plan = planned ? *planned : *plan;
      done(planned ? v1::Result<void>() : planned.error());
    });
  });
  while (random_.chance(1, 2) && !cluster_.has_failed()) {
    Server& source = *cluster_.any<Server>(random_, [&plan](const Server& one) { return one.name() == plan->source; });
    source.member()->groups().admin().recover(*plan, [](const v1::Result<void>&) {});
    await("a recovery begins", [&] { return source.member()->groups().view_of(group).follows_plan(plan->id); });
    cluster_.run_for(cluster_.election_timeout() * static_cast<int>(random_.between(0, 20)) / 100);
    cluster_.end(source, /*loses_power=*/true);
    cluster_.start(source);
    await(source.name() + " is ready", [&source] { return source.node().is_ready(); });
  }
  retry_until_success("recover that group", [plan](Member& member, Done<void> done) {
    member.groups().admin().recover(*plan, std::move(done));
  });
  cluster_.trace({"sim.group_recovered"});
}

// ---- upgrades -------------------------------------------------------------------------------------------

bool Operator::upgrade_one() {
  const std::size_t newest = supervisor_.checker().kinds().size() - 1;
  const std::vector<Server*> old =
      cluster_.servers<Server>([newest](const Server& server) { return server.kind < newest; });
  if (old.empty()) {
    return false;
  }
  Server& server = *old[random_.between(0, old.size() - 1)];
  cluster_.log_event("the operator upgrades " + server.name());
  restart_with(server, newest);
  return true;
}

void Operator::roll_back_one() {
  if (Server* const server = cluster_.any<Server>(random_, [](const Server& one) { return one.kind > 0; })) {
    cluster_.log_event("the operator rolls " + server->name() + " back");
    cluster_.trace({"sim.rolled_back_program"});
    restart_with(*server, 0);
  }
}

void Operator::release_version() {
  cluster_.log_event("the operator releases the version");
  supervisor_.held_version = 0;
  for (Server* server : cluster_.servers<Server>()) {
    restart_with(*server, server->kind);
    cluster_.run_for(cluster_.election_timeout());
  }
}

void Operator::restart_with(Server& server, std::size_t kind) {
  server.kind = kind;
  if (server.is_running()) {
    supervisor_.take_down(server, false);
  }
}

}  // namespace quorate::library::simulated
