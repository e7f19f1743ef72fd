#include "simulator/sim/faults/serving_check.h"

#include <algorithm>
#include <utility>

namespace quorate::sim {
namespace {

/// In election timeouts: for the gossip, also if some is lost, and for the healthy members to agree.
constexpr int kTimeToNoticeLag = 6;

/// Null if the member does not run the group, or the group has no serving state.
const service::ServingState* serving_state_of(const Server& member, GroupId group) {
  return member.is_member() && member.host().has_group(group) ? member.node().serving().find(group) : nullptr;
}

/// The groups that have a serving state on `member`, and count it among their members.
std::vector<GroupId> served_groups_of(const Server& member) {
  std::vector<GroupId> groups = member.is_member() ? member.host().groups() : std::vector<GroupId>();
  std::erase_if(groups, [&](GroupId group) {
    return serving_state_of(member, group) == nullptr || !member.host().status(group).membership.contains(member.id());
  });
  return groups;
}

Duration max_lag_of(const Server& member) {
  return member.is_member() ? member.node().options().service.effective_max_lag() : Duration();
}

}  // namespace

ServingCheck::ServingCheck(Cluster& cluster, Server& suspect) : cluster_(cluster), suspect_(suspect) {
  for (ClusterObserver* product : cluster.observers) {
    if (std::unique_ptr<IdleClient> client = product->connect_idle_client(suspect)) {
      clients_.push_back(std::move(client));
    }
  }
}

void ServingCheck::keep_clients_alive() { std::ranges::for_each(clients_, &IdleClient::keep_alive); }

bool ServingCheck::has_sent_clients_away(const Server& member, GroupId group) const {
  const auto stays = [group](const auto& client) { return client->group() == group && client->is_connected(); };
  return serving_state_of(member, group)->sends_clients_away(member.now()) &&
         (&member != &suspect_ || std::ranges::none_of(clients_, stays));
}

std::string ServingCheck::check_no_frozen_client(const Server& member, const std::vector<const Server*>& healthy) {
  for (const GroupId group : served_groups_of(member)) {
    LogIndex committed;
    for (const Server* other : healthy) {
      if (serving_state_of(*other, group) != nullptr) {
        committed = std::max(committed, other->host().replica(group).applied());
      }
    }
    const auto holds = [&] {
      return serving_state_of(member, group) == nullptr || member.host().replica(group).applied() >= committed ||
             has_sent_clients_away(member, group);
    };
    keep_clients_alive();
    // The ticks of the serving monitors at both ends add up to a third of the allowed lag.
    const Duration bound = max_lag_of(member) * 4 / 3 + kTimeToNoticeLag * cluster_.election_timeout();
    if (!cluster_.run_until(bound, holds)) {
      return member.name() + " keeps its clients, and does not show them index " + std::to_string(committed.value()) +
             " of group " + std::to_string(group.value());
    }
  }
  return {};
}

std::string ServingCheck::check_serves(const Server& member) {
  const Duration bound = (service::ServingState::kLongestProbation + 1) * max_lag_of(member) +
                         kTimeToNoticeLag * cluster_.election_timeout();
  for (const GroupId group : served_groups_of(member)) {
    const auto holds = [&] {
      const service::ServingState* const state = serving_state_of(member, group);
      return state == nullptr || state->is_serving();
    };
    if (!cluster_.run_until(bound, holds) && !holds()) {
      return member.name() + " does not serve group " + std::to_string(group.value()) + ": " +
             serving_state_of(member, group)->reason();
    }
  }
  return {};
}

}  // namespace quorate::sim
