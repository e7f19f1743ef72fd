#include "library/sim/operator.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace quorate::library::simulated {
namespace {

constexpr int kElectionTimeoutsForAChange = 300;  // time limit for a change; outlasts all faults of a run
constexpr std::size_t kMaxMembers = 5;
constexpr std::uint32_t kMaxHosts = 9;

}  // namespace

void Operator::change_members() {
  const std::vector<Server*> servers = cluster_.servers<Server>();
  const bool can_add = servers.size() < kMaxMembers && cluster_.host_count() < kMaxHosts;
  if (can_add && (servers.size() == 1 || random_.chance(servers.size() <= 3 ? 3 : 1, 4))) {
    add_member();
  } else if (servers.size() > 1) {
    remove_member(*servers[random_.between(0, servers.size() - 1)]);
  }
}

void Operator::add_member() {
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
}

void Operator::remove_member(Server& leaving) {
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

void Operator::retry_until_success(const std::string& what, const std::function<void(Member&, Done<void>)>& invoke) {
  const Instant limit = cluster_.now() + kElectionTimeoutsForAChange * cluster_.election_timeout();
  while (!cluster_.has_failed()) {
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

bool Operator::upgrade_one() {
  const std::size_t newest = supervisor_.checker().kinds().size() - 1;
  const std::vector<Server*> old =
      cluster_.servers<Server>([newest](const Server& server) { return server.kind < newest; });
  if (old.empty()) {
    return false;
  }
  Server& server = *old[random_.between(0, old.size() - 1)];
  cluster_.log_event("the operator upgrades " + server.name());
  server.kind = newest;
  if (server.is_running()) {
    supervisor_.take_down(server, false);
  }
  return true;
}

}  // namespace quorate::library::simulated
