#pragma once
// Detects a data directory whose member has not yet participated in consensus, because its first start failed or it
// reached no peer.
//
// Every promise and entry is durable in the WAL before a peer learns of it, so a member with an empty WAL can safely
// take another identity. If its flags were wrong, correcting them is enough.

#include <string>

namespace quorate::server {

/// True if the directory's log was never written. Changes nothing.
[[nodiscard]] bool is_unused(const std::string& data_dir);

/// True if the directory has a permanent identity, which overrides the bootstrap flags.
[[nodiscard]] bool is_bootstrapped(const std::string& data_dir);

/// True if the directory has files that a node creates only after its WAL.
[[nodiscard]] bool has_run(const std::string& data_dir);

}  // namespace quorate::server
