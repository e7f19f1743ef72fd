#pragma once
// `quorate member set`: changes any number of members. Safe to repeat.
//
// Without ranges, one joint change replaces the voters. With ranges, the members that leave are drained first. Then
// the members change one at a time, because the leader can check only that no range needs one given member.

#include <chrono>
#include <cstdio>
#include <string>

#include "cluster/client.h"

namespace quorate {

struct MemberSetOptions {
  std::string members;        ///< comma-separated names or ids
  bool keeps_others = false;  ///< the other voters become learners, and no member leaves
  bool is_dry_run = false;
  std::chrono::seconds wait{};  ///< the longest time without progress
};

/// Prints the plan and the result to `out`, and returns the membership at the end.
[[nodiscard]] Result<MembershipView> set_members(ClusterClient& cluster, const MemberSetOptions& options,
                                                 std::FILE* out);

}  // namespace quorate
