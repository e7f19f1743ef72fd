#include "simulator/runs/member_operator.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "node/health/evaluation.h"

namespace quorate::sim {
namespace {

using service::MemberChange;

constexpr std::size_t kMinMembers = 3;
constexpr std::size_t kMaxMembers = 6;
constexpr int kElectionTimeoutsUntilSwitchOff = 100;

/// The committed members of the cluster, as `member` sees them; empty during a membership change.
std::vector<NodeId> members_at(const Server& member) {
  const consensus::CoreStatus status = member.node().member_sync().members().status();
  return status.is_changing_members ? std::vector<NodeId>() : status.membership.all_nodes();
}

}  // namespace

bool reports_ready(const Server& server) {
  return server.is_member() && std::ranges::all_of(health::check_services(server.node().health().report()),
                                                   [](const health::ServiceCheck& one) { return one.failure.empty(); });
}

void MemberOperator::work_until(Instant end) {
  const auto is_over = [&] { return cluster_.now() >= end; };
  while (!cluster_.run_until(cluster_.election_timeout() * static_cast<int>(random_.between(3, 10)), is_over) &&
         !cluster_.has_failed()) {
    change_servers();
  }
}

void MemberOperator::change_servers() {
  const std::size_t servers = cluster_.servers().size();
  Server& server = *cluster_.any(random_);
  const bool can_add = servers < kMaxMembers && cluster_.host_count() < kMaxHosts;
  if (can_add && random_.chance(1, 3)) {
    replace_server(server);
  } else if (can_add && (servers <= kMinMembers || random_.chance(1, 3))) {
    add_server();
  } else if (servers > kMinMembers && random_.chance(1, 2)) {
    remove_server(server);
  } else if (servers > kMinMembers && can_lose_one()) {
    lose(server);
    // While a member is unreachable, the cluster refuses to add a voter. It accepts a learner.
    if (!cluster_.settings().has_learners || random_.chance(1, 2)) {
      remove_server(server);
    }
  }
}

bool MemberOperator::may_stop(const Server& server) {
  const auto objection = std::make_shared<std::optional<std::string>>();
  if (const Server* const requested = cluster_.any_server(random_)) {
    requested->node().check_stop(server.id(), [objection](const std::string& reason) { *objection = reason; });
    cluster_.run_until(4 * cluster_.election_timeout(), [&] { return objection->has_value(); });
    cluster_.log_event("may " + server.name() + " stop? " + objection->value_or("no response"));
  }
  return *objection == "";
}

void MemberOperator::replace_server(Server& server) {
  if (has_lost_one_ || !std::ranges::all_of(workloads_, &Workload::has_data) || !may_stop(server)) {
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
  // A real script may probe readiness at any moment, so for the first election timeout, probe after every event.
  cluster_.run_until(cluster_.election_timeout(), [&added] { return reports_ready(added); });
  retry("see " + added.name() + " become ready", [&added](const Server&) { return reports_ready(added); });
  for (const auto& workload : workloads_) {
    if (!cluster_.has_failed()) {
      workload->check_replacement(added, server.id());
    }
  }
  has_lost_one_ = false;
}

void MemberOperator::add_server() {
  const NodeId id = cluster_.next_id();
  const auto kind = cluster_.settings().has_learners ? MemberChange::Kind::add_learner : MemberChange::Kind::add;
  cluster_.log_event("the operator adds " + short_name_of(id));
  std::vector<NodeId> members;
  retry("add " + short_name_of(id), [&](const Server& member) {
    members = members_at(member);
    if (std::ranges::binary_search(members, id)) {
      return true;
    }
    request_change(member, {.kind = kind, .node = id, .urls = peer_url_of(id.value())});
    return false;
  });
  if (!cluster_.has_failed()) {
    cluster_.start(cluster_.add<Daemon>(cluster_.next_identity(members, false)));
    cluster_.trace({"sim.node_added"});
  }
}

/// Drains the server, and requests its removal without waiting. The cluster must refuse while a service still needs it.
void MemberOperator::remove_server(Server& leaving) {
  cluster_.log_event("the operator drains and removes " + leaving.name());
  leaving.is_leaving = true;
  std::vector<GroupId> groups;
  retry("remove " + leaving.name(), [&](const Server& member) {
    const std::vector<NodeId> members = members_at(member);
    const bool is_removed = member.node().member_sync().members().stored_urls().contains(leaving.id()) &&
                            !members.empty() && !std::ranges::binary_search(members, leaving.id());
    if (!is_removed && &member != &leaving) {
      for (const auto& workload : workloads_) {
        workload->drain(member, leaving);
      }
      request_change(member, {.kind = MemberChange::Kind::remove, .node = leaving.id()});
    }
    groups = permanent_groups(member);
    return is_removed;
  });
  // The removed server may remain a voter in another group a little longer, until it learns of its removal and exits.
  // It would never exit if its replacement were lost, so the operator stops the removed server after some time.
  const Instant switch_off_at = cluster_.now() + kElectionTimeoutsUntilSwitchOff * cluster_.election_timeout();
  for (const GroupId group : groups) {
    retry("see " + leaving.name() + " leave group " + std::to_string(group.value()), [&](const Server& member) {
      if (cluster_.now() > switch_off_at && !leaving.is_gone) {
        cluster_.lose(leaving);
        return false;
      }
      const consensus::CoreStatus status = member.host().status(group);
      return status.role == consensus::Role::leader && !status.is_changing_members &&
             !status.membership.contains(leaving.id());
    });
  }
  cluster_.lose(leaving);
  cluster_.trace({"sim.node_removed"});
}

bool MemberOperator::can_lose_one() const {
  const auto knows_three_voters = [](const Server* member) {
    return std::ranges::all_of(permanent_groups(*member), [member](GroupId group) {
      return member->host().status(group).membership.voters.size() >= kMinMembers;
    });
  };
  const std::vector<Server*> members = cluster_.members();
  if (has_lost_one_ || !std::ranges::all_of(workloads_, &Workload::can_lose_server)) {
    return false;
  }
  return !members.empty() && std::ranges::all_of(members, knows_three_voters);
}

void MemberOperator::lose(Server& server) {
  cluster_.trace({"sim.node_lost"});
  cluster_.lose(server);
  has_lost_one_ = true;
}

void MemberOperator::request_change(const Server& member, const MemberChange& change) {
  member.node().member_sync().members().change(change, member.now() + cluster_.election_timeout(),
                                               service::ResponseCallback::to<&MemberOperator::on_response>(this));
}

void MemberOperator::on_response(std::uint64_t, const service::Response& response) {
  cluster_.log_detail("the membership change has outcome " + std::to_string(std::to_underlying(response.outcome)));
}

void MemberOperator::retry(const std::string& what, const std::function<bool(Server&)>& attempt) {
  cluster_.retry(what, cluster_.election_timeout() / 2, [&] {
    Server* const member = cluster_.any_server(random_);
    return member != nullptr && attempt(*member);
  });
}

}  // namespace quorate::sim
