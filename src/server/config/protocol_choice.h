#pragma once
// Chooses the consensus protocol of a node. A cluster keeps the protocol with which it was created; each member's data
// directory stores it.

#include "base/result.h"
#include "consensus/contract/protocol.h"
#include "server/config/options.h"

namespace quorate::server {

/// The protocol of the data directory. For a new directory: that of --consensus, or the default. `options` must be
/// complete. ErrorCode::foreign: --consensus names another protocol than the directory, or this program does not have
/// the directory's protocol.
[[nodiscard]] Result<const consensus::Protocol*> choose_protocol(const MemberOptions& options);

}  // namespace quorate::server
