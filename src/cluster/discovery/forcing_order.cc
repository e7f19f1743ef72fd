#include "cluster/discovery/forcing_order.h"

#include <algorithm>

#include "base/text.h"
#include "codec/crc32c.h"
#include "codec/writer.h"
#include "group/range_groups.h"
#include "group/replica/log_reader.h"

namespace quorate::cluster {
namespace {

constexpr std::string_view kLeaderQuery = "?leader ";
constexpr std::string_view kKnowsLeader = "leader";

}  // namespace

std::uint64_t id_of(const ForcingOrder& order, std::uint64_t recovery_id, group::Host& host) {
  const EntryId last =
      host.has_group(order.group) ? group::LogReader::of(host.replica(order.group)).last_entry() : EntryId();
  codec::Writer state;
  state.varint(order.group.value());
  state.u8(order.is_unconditional ? 1 : 0);
  state.varint(last.index.value());
  state.varint(last.term.value());
  return recovery_id ^ codec::crc32c(state.view());
}

std::optional<ForcingOrder> find_order(std::uint64_t id, std::uint64_t recovery_id, group::Host& host) {
  for (const GroupId group : host.groups()) {
    for (const bool is_unconditional : {false, true}) {
      const ForcingOrder order{group, is_unconditional};
      if (!group::is_range(group) && id_of(order, recovery_id, host) == id) {
        return order;
      }
    }
  }
  return std::nullopt;
}

std::string leader_query(GroupId group) { return std::string(kLeaderQuery) + std::to_string(group.value()); }

std::optional<group::JoinResponse> respond_to_leader_query(std::string_view question, const group::Host& host) {
  if (!question.starts_with(kLeaderQuery)) {
    return std::nullopt;
  }
  const auto is_led = [&](GroupId group) {
    return !group::is_range(group) && question == leader_query(group) && !host.status(group).leader.is_none();
  };
  return group::JoinResponse{.listed_urls =
                                 std::string(std::ranges::any_of(host.groups(), is_led) ? kKnowsLeader : "")};
}

std::string objection_to_forcing(ClusterId cluster, const ForcingOrder& order,
                                 std::span<const group::MembersReply> others,
                                 std::span<const group::MembersReply> leaders) {
  std::size_t survivors = 1;
  std::size_t voters = 0;
  for (const group::MembersReply& other : others) {
    if (other.join_status == group::JoinStatus::no_data) {
      continue;
    }
    if (other.cluster != cluster) {
      return "another server already runs cluster " + hex(other.cluster.value());
    }
    ++survivors;
    voters = std::max(voters, other.configuration.membership.voters.size());
  }
  if (std::ranges::count(leaders, kKnowsLeader, &group::MembersReply::listed_urls) != 0) {
    return "the other members have a leader";
  }
  const bool has_majority = voters > 0 && 2 * survivors > voters;
  return has_majority && !order.is_unconditional ? "a majority of the members has its data" : "";
}

}  // namespace quorate::cluster
