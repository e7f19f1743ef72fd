#pragma once
// Adapts etcd's store to src/backup.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "backup/key_event.h"
#include "backup/service.h"
#include "backup/undo.h"

namespace quorate::etcd {

inline constexpr const char* kBackupName = "etcd";

[[nodiscard]] quorate::backup::Service backup_service();
/// A backup::TraceCommand.
[[nodiscard]] Status trace_command(group::OfflineState& state, EntryId id, const Buffer& command,
                                   const quorate::backup::KeyScope& scope, const quorate::backup::ReportEvent& report);

/// Makes one blocking gRPC call.
using CallMember = std::function<Result<std::string>(std::string_view path, std::string_view request)>;
/// Reads and writes the keys of a running cluster, as an ordinary client with its permissions.
[[nodiscard]] std::unique_ptr<quorate::backup::LiveKeys> live_keys(CallMember call_member);

}  // namespace quorate::etcd
