#pragma once
// Converts the user's options to the settings and the identity of a member.
//
// The cluster stores each member's name as a second URL: "member://host:port,name://a". So the leader refuses a name
// that is taken, just like an address that is taken, and a member has its name before it has started.
// Pure functions.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "library/service/group_config.h"
#include "library/state/group_number.h"
#include "net/peer/process_instance.h"
#include "node/node.h"
#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::library {

[[nodiscard]] std::string urls_of(const v1::Member& member);
[[nodiscard]] v1::Member member_at(std::string_view urls);

// These functions validate options. An error names the invalid option and its limit. `field` is the name to show.
[[nodiscard]] Status check_member(const v1::Member& member, const std::string& field);
[[nodiscard]] Status check_group_number(v1::GroupNumber number);
[[nodiscard]] Status check_options(const v1::Options& options);

/// Converts an error from opening or restoring to a public error: `refused`, or `io`.
[[nodiscard]] v1::Error public_error(const Error& error);

// ---- for validated options

/// This member, from Options::members.
[[nodiscard]] const v1::Member& own_member(const v1::Options& options);
[[nodiscard]] const consensus::CoreFactory& cores_of(const v1::Options& options);
/// The identity that this member has if it is one of the cluster's initial members.
[[nodiscard]] cluster::ClusterIdentity initial_member_identity(const v1::Options& options);
[[nodiscard]] cluster::StartSettings start_settings_of(const v1::Options& options);

struct MemberConfig {
  node::NodeOptions node;
  GroupConfig group;
  std::vector<v1::Member> listed{};  ///< v1::Options::members
  bool is_recovery = false;          ///< see v1::Node::recover(); the member stops when that is done
  bool reports_members = false;      ///< see MemberOwner::on_members()
};
[[nodiscard]] MemberConfig member_config(const v1::Options& options, cluster::ClusterIdentity identity,
                                         peer::ProcessInstance instance);

}  // namespace quorate::library
