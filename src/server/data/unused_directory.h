#pragma once
// Recognises a data directory whose member has not taken part in anything yet: its first start failed, or it found no
// other member.
//
// Every promise and every entry is durable in the log before another member learns of it. So a member with an empty log
// may get another identity. If its flags were wrong, correcting them is enough.

#include <string>

namespace quorate::server {

/// True if the directory's log was never written. Changes nothing.
[[nodiscard]] bool is_unused(const std::string& data_dir);

/// True if the directory has an identity that it keeps, whatever the flags for a new cluster say.
[[nodiscard]] bool is_bootstrapped(const std::string& data_dir);

/// True if the directory has files that a node creates only after its log.
[[nodiscard]] bool has_run(const std::string& data_dir);

}  // namespace quorate::server
