#include "zookeeper/config/weights.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "consensus/quorum/sole_quorum.h"
#include "zookeeper/config/setting_parsers.h"

namespace quorate::zookeeper {
namespace {

constexpr std::size_t kMaxTried = 16;  // voter limit for mean_majorities(), which tries every subset of the voters

/// Calls `visit` with each part of "1:2:3".
template <class Visit>
void for_each_id(std::string_view ids, const Visit& visit) {
  while (!ids.empty()) {
    const std::string_view id = ids.substr(0, ids.find(':'));
    ids.remove_prefix(std::min(id.size() + 1, ids.size()));
    visit(std::string(id));
  }
}

Status read_number(const PendingSettings& settings, const std::string& key, const std::string& value,
                   std::string_view digits, std::uint64_t max, std::uint64_t& number) {
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return error == std::errc() && end == digits.data() + digits.size() && number <= max
             ? Status()
             : bad_setting(settings, key, value, "must be a number, at most " + std::to_string(max));
}

/// True if the weights make no difference: the weighted quorums are exactly the simple majorities. The voters
/// must have the node ids 1, 2, ...
bool mean_majorities(std::vector<quorum::VoterWeight> weights) {
  if (weights.size() > kMaxTried) {
    return false;
  }
  std::vector<NodeId> voters;
  for (const quorum::VoterWeight& one : weights) {
    voters.push_back(one.node);
  }
  std::ranges::sort(weights);
  for (std::uint32_t set = 0; set < 1U << voters.size(); ++set) {
    const auto vote_of = [set](NodeId node) {
      return (set >> (node.value() - 1) & 1U) != 0 ? quorum::Vote::granted : quorum::Vote::rejected;
    };
    const bool is_quorum = quorum::outcome_by_weight(voters, weights, vote_of) == quorum::Outcome::won;
    if (is_quorum != (2 * static_cast<std::size_t>(std::popcount(set)) > voters.size())) {
      return false;
    }
  }
  return true;
}

/// Fails if one server alone would form a quorum. `weights` and `names` describe the nodes with ids 1, 2, ...
Status refuse_sole_quorum(std::vector<quorum::VoterWeight> weights, const std::vector<std::string>& names) {
  std::vector<NodeId> voters;
  for (const quorum::VoterWeight& one : weights) {
    voters.push_back(one.node);
  }
  std::ranges::sort(weights);
  const NodeId sole = quorum::find_sole_quorum(voters, weights);
  return voters.size() < 2 || sole.is_none()
             ? Status()
             : fail(ErrorCode::invalid,
                    "server." + names[sole.value() - 1] +
                        " has more than half of the weight in most groups, so it would form a quorum on its own, and "
                        "losing its disk could lose all writes",
                    "give the others more "
                    "weight");
}

}  // namespace

Status take_weights(PendingSettings& settings, std::span<ZookeeperServer> servers) {
  constexpr std::string_view kGroup = "group.";
  constexpr std::string_view kWeight = "weight.";
  std::map<std::string, std::uint64_t> groups;
  std::map<std::string, std::uint64_t> weights;
  for (const auto& [key, value] : settings) {
    if (key.starts_with(kGroup)) {
      std::uint64_t group = 0;
      QUORATE_TRY(read_number(settings, key, value, std::string_view(key).substr(kGroup.size()), INT64_MAX, group));
      for_each_id(value, [&](const std::string& id) { groups[id] = group; });
    } else if (key.starts_with(kWeight)) {
      // The limit keeps the sum of all weights from overflowing.
      QUORATE_TRY(read_number(settings, key, value, value, UINT32_MAX, weights[key.substr(kWeight.size())]));
    }
  }
  std::erase_if(settings, [&](const auto& setting) {
    return setting.first.starts_with(kGroup) || setting.first.starts_with(kWeight);
  });
  std::vector<quorum::VoterWeight> voters;
  std::vector<std::string> names;  // the voters' names
  for (ZookeeperServer& server : servers) {
    const std::string id = std::to_string(server.id);
    const auto weight = weights.find(id);
    server.weight = weight == weights.end() ? 1 : static_cast<std::uint32_t>(weight->second);
    server.votes &= server.weight != 0;
    if (!server.votes) {
      server.weight = 0;
      continue;
    }
    if (const auto group = groups.find(id); group != groups.end()) {
      server.weight_group = group->second;
    } else if (!groups.empty()) {
      return fail(ErrorCode::invalid, "server." + id + " is in no group, but others are");
    }
    voters.push_back({server.weight_group, NodeId(voters.size() + 1), server.weight});
    names.push_back(id);
  }
  for (const auto& [id, group] : groups) {
    const auto weight = weights.find(id);
    const bool has_vote = std::ranges::any_of(
        servers, [&id](const ZookeeperServer& server) { return server.votes && std::to_string(server.id) == id; });
    if (weight != weights.end() && weight->second != 0 && !has_vote) {
      return fail(ErrorCode::invalid, "group." + std::to_string(group) + " counts the weight of server " + id +
                                          ", which has no vote: set weight." + id + "=0, or take it out of the group");
    }
  }
  QUORATE_TRY(refuse_sole_quorum(voters, names));
  if ((groups.empty() && weights.empty()) || mean_majorities(std::move(voters))) {
    for (ZookeeperServer& server : servers) {
      server.weight_group = server.weight = 0;
    }
  }
  return {};
}

}  // namespace quorate::zookeeper
