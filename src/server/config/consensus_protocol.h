#pragma once
// Chooses the consensus protocol of a node. A cluster keeps the protocol with which it was created; each member's data
// directory stores it.

#include "base/result.h"
#include "consensus/contract/protocol.h"
#include "server/config/options.h"

namespace quorate::server {

/// Returns the protocol stored in the data directory. For a new directory, returns --consensus or the default.
/// `options` must have passed complete_options(). ErrorCode::foreign: --consensus differs from the stored protocol, or
/// this binary does not support the stored protocol.
[[nodiscard]] Result<const consensus::Protocol*> choose_protocol(const MemberOptions& options);

}  // namespace quorate::server
