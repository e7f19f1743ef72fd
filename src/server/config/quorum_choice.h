#pragma once
// Chooses how many members must answer in each phase. A cluster keeps the sizes with which it was created. Each
// member's data directory stores them, and joining members learn them from the others.

#include <string>

#include "base/result.h"
#include "consensus/contract/protocol.h"
#include "consensus/quorum/phase_sizes.h"
#include "server/config/options.h"

namespace quorate::server {

/// The sizes for a new cluster of `voters`, from the flags. An error names flags, values and limit. ErrorCode::invalid:
/// the protocol has no such setting, a phase-1 and a phase-2 quorum may have no common voter, or a size exceeds the
/// number of voters.
[[nodiscard]] Result<quorum::PhaseSizes> sizes_of_new_cluster(const MemberOptions& options,
                                                              const consensus::Protocol& protocol, std::size_t voters);

/// Checks the flags against the sizes `kept` of an existing cluster. A missing flag always matches. `whose` is used in
/// the error: "data directory 'd' belongs to a cluster". ErrorCode::invalid: see sizes_of_new_cluster().
/// ErrorCode::foreign: flags or protocol do not match.
[[nodiscard]] Status check_stored_sizes(const MemberOptions& options, const consensus::Protocol& protocol,
                                      quorum::PhaseSizes stored, const std::string& whose);

}  // namespace quorate::server
