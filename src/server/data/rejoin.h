#pragma once
// Lets a quarantined member rejoin its cluster under the same member id. Its log and records move into a subdirectory,
// and the other members repair it as if its whole log were damaged.
//
// The request is a file in the data directory, so it needs no leader and no login, and a crash repeats the move.
// Blocking functions.

#include <string>
#include <string_view>

#include "base/result.h"
#include "env/files.h"

namespace quorate::server {

/// The name of the subdirectory, without the number that follows it.
inline constexpr std::string_view kQuarantinedDataPrefix = "quarantined-";

/// Reads the directory without changing it.
[[nodiscard]] Result<bool> is_quarantined(const std::string& data_dir);
/// True if the member has found a fork that has quarantined neither side. It must be quarantined before it rejoins.
[[nodiscard]] bool has_open_fork(const std::string& data_dir);
/// Asks the member to rejoin now, or at its next start. Returns the directory that will hold its present data. Fails
/// with ErrorCode::invalid if the member is not quarantined, and has no open fork.
[[nodiscard]] Result<std::string> request_rejoin(const std::string& data_dir);
[[nodiscard]] bool is_rejoin_requested(const std::string& data_dir);
/// Carries out the request. The caller holds the directory's lock, and `files` is rooted in it.
[[nodiscard]] Status rejoin(const std::string& data_dir, env::FileSystem& files);

}  // namespace quorate::server
