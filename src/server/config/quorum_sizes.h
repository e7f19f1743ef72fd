#pragma once
// Chooses the quorum size of each phase. The sizes are fixed at bootstrap. Each member stores them in its data
// directory, and joining members learn them from their peers.

#include <string>

#include "base/result.h"
#include "consensus/contract/protocol.h"
#include "consensus/quorum/phase_sizes.h"
#include "server/config/options.h"

namespace quorate::server {

/// Returns the sizes for a new cluster of `voters`, from the flags. An error names the flags, their values and the
/// limit. ErrorCode::invalid: the protocol does not support quorum sizes, a phase-1 and a phase-2 quorum might not
/// intersect, or a size exceeds the number of voters.
[[nodiscard]] Result<quorum::PhaseSizes> sizes_of_new_cluster(const MemberOptions& options,
                                                              const consensus::Protocol& protocol, std::size_t voters);

/// Checks the quorum flags against the `stored` sizes of an existing cluster. An omitted flag always matches. `whose`
/// is the beginning of the error message, such as "data directory 'd' belongs to a cluster". Fails with
/// ErrorCode::foreign if the flags or the protocol do not match the stored sizes, and with ErrorCode::invalid as
/// described at sizes_of_new_cluster().
[[nodiscard]] Status check_stored_sizes(const MemberOptions& options, const consensus::Protocol& protocol,
                                        quorum::PhaseSizes stored, const std::string& whose);

}  // namespace quorate::server
