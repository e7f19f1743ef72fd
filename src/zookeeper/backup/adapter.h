#pragma once
// Adapts ZooKeeper's tree to src/backup.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "backup/key_event.h"
#include "backup/service.h"
#include "backup/undo.h"
#include "server/members/new_member.h"

namespace quorate::zookeeper {

inline constexpr const char* kBackupName = "zookeeper";

[[nodiscard]] backup::Service backup_service();
/// A backup::TraceCommand.
[[nodiscard]] Status trace_command(group::OfflineState& state, EntryId id, const Buffer& command,
                                   const backup::KeyScope& scope, const backup::ReportEvent& report);

/// The group of a restored tree. `consensus` is the value of --zookeeper-consensus, or empty.
[[nodiscard]] Result<server::NewGroup> restored_group(std::string_view consensus,
                                                      const server::ClusterIdentity& identity);

/// Reads and writes the znodes of a running cluster, as an ordinary client with its permissions. Blocking.
/// `login` is NAME:PASSWORD, or empty.
[[nodiscard]] std::unique_ptr<backup::LiveKeys> live_znodes(std::vector<std::string> servers, std::string login);

}  // namespace quorate::zookeeper
