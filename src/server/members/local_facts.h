#pragma once
// Gathers the facts for the decision on a start (cluster/start/start_decision.h) from the options and the disk.
// The functions change nothing, and may block. The options must have passed complete_options().

#include "cluster/start/start_facts.h"
#include "consensus/contract/protocol.h"
#include "server/config/options.h"

namespace quorate::server {

/// The result refers to `protocol`, but not to `options`.
[[nodiscard]] cluster::StartSettings start_settings_of(const MemberOptions& options,
                                                       const consensus::Protocol& protocol);

/// The settings and the data directory's facts. It leaves the states `original` and `old`, and the products' other
/// data, to the caller.
[[nodiscard]] Result<cluster::StartFacts> gather_local_facts(const MemberOptions& options,
                                                             const consensus::Protocol& protocol);

/// Sets the members' `listed_name`.
void add_listed_names(cluster::CurrentMembers& current, const MemberOptions& options);

/// The members in the log of a data directory whose records cannot be asked. Their names and URLs are as far known as
/// the log and last_members.h tell.
[[nodiscard]] Result<cluster::CurrentMembers> read_logged_members(const MemberOptions& options,
                                                                  const cluster::ClusterIdentity& first);

/// Fails if a start with `options` would refuse a new data directory with this identity.
[[nodiscard]] Status check_new_identity(const MemberOptions& options, cluster::ClusterIdentity identity);

}  // namespace quorate::server
