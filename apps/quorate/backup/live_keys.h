#pragma once
// Reads and writes the keys or znodes of a running cluster, as an ordinary client with its permissions. Blocking.

#include <memory>

#include "backup/member_client.h"
#include "backup/undo.h"

namespace quorate::backup_cli {

using backup::LiveKeys;
using backup::MaybeItem;

[[nodiscard]] std::unique_ptr<LiveKeys> live_etcd_keys(MemberClient& members, std::size_t member);
[[nodiscard]] std::unique_ptr<LiveKeys> live_znodes(const Options& options);

}  // namespace quorate::backup_cli
