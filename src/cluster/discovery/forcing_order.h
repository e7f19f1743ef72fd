#pragma once
// The line `force-new-cluster NAME/ID` of a members file. It stays in that file, so a later start must not
// obey it again.
//
// Invariants:
// 1. An id names one data directory in one cluster. So it is void once it was used, and after any other founding.
// 2. It also names the last entry of a group without a leader. So it is void once this member has followed a leader.
// 3. A member that has missed that leader asks the other servers before it obeys. Their objection voids the id.
// Pure functions.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "group/host/host.h"
#include "group/host/member_url_table.h"

namespace quorate::cluster {

/// Stands for the id in NodeOptions::advice_to_continue.
inline constexpr std::string_view kOrderIdPlaceholder = "ORDER_ID";

struct ForcingOrder {
  GroupId group;
  /// A majority that has its data is no objection. After a rollback or a fork, it may be unable to elect a leader.
  bool is_unconditional = false;
};

/// The part of an order's id that names the data directory.
[[nodiscard]] inline std::uint64_t recovery_id_of(ClusterId cluster, std::uint64_t data_dir_id) {
  return cluster.value() ^ data_dir_id;
}
[[nodiscard]] std::uint64_t id_of(const ForcingOrder& order, std::uint64_t recovery_id, group::Host& host);
/// The order that has this id now; none if the id is void.
[[nodiscard]] std::optional<ForcingOrder> find_order(std::uint64_t id, std::uint64_t recovery_id, group::Host& host);

/// The question whether a server knows a leader of `group`.
[[nodiscard]] std::string leader_query(GroupId group);
/// None unless `question` is a leader_query().
[[nodiscard]] std::optional<group::JoinResponse> respond_to_leader_query(std::string_view question,
                                                                         const group::Host& host);

/// Why a member of `cluster` must not force a new cluster; empty if it may. `others` has the other servers' responses
/// to a removal_query(), and `leaders` those to a leader_query(). This catches a forgotten order, and one that was
/// given to two members.
[[nodiscard]] std::string objection_to_forcing(ClusterId cluster, const ForcingOrder& order,
                                               std::span<const group::MembersReply> others,
                                               std::span<const group::MembersReply> leaders);

}  // namespace quorate::cluster
