#pragma once
// The check of a command that comes from a file. The store relies on the checks that the service makes before it
// proposes a command, and a forged command has not passed them. Pure.

#include "base/bytes.h"
#include "base/result.h"

namespace quorate::etcd::backup {

/// Fails with `corrupt` if the store cannot apply the command: its request is unreadable, or it puts an empty key.
/// Other requests pass even if the service would refuse them, because etcd or an older release may have accepted them.
[[nodiscard]] Status check_command(ByteView command);

}  // namespace quorate::etcd::backup
