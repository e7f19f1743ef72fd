#pragma once
// The flags that every server has. They set `options`, which must outlive them.

#include "server/config/flag.h"
#include "server/config/options.h"

namespace quorate::server {

/// The flags of a member's identity. Commands that make a data directory have some of them too.
[[nodiscard]] Flags member_flags(MemberOptions& options);
[[nodiscard]] Flags server_flags(ServerOptions& options);

/// Parses the value of --initial-cluster.
[[nodiscard]] Result<std::vector<InitialMember>> parse_initial_cluster(std::string_view value);

}  // namespace quorate::server
