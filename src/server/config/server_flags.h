#pragma once
// The flags common to all servers. They write to `options`, which must outlive them.

#include "server/config/flag.h"
#include "server/config/options.h"

namespace quorate::server {

/// The flags that define a member's identity. Commands that create a data directory reuse some of them.
[[nodiscard]] Flags member_flags(MemberOptions& options);
[[nodiscard]] Flags server_flags(ServerOptions& options);

/// Parses the value of --initial-cluster.
[[nodiscard]] Result<std::vector<InitialMember>> parse_initial_cluster(std::string_view value);

}  // namespace quorate::server
