#pragma once
// The `quorate serve` flags that identify a member, for commands that create its data directory.

#include <CLI/CLI.hpp>

#include "base/result.h"
#include "server/config/options.h"
#include "zookeeper/config/settings.h"

namespace quorate {

/// Adds the flags to `command`, with the same names and checks as in `quorate serve`.
void add_member_flags(CLI::App& command, server::MemberOptions& member);
/// Adds --zookeeper-config and --zookeeper-consensus. Call it before add_member_flags().
void add_zookeeper_flags(CLI::App& command, server::ServerOptions& server, zookeeper::ZookeeperSettings& settings);
/// Fills in defaults for missing flags. Call it after all flags were parsed.
[[nodiscard]] Status complete_member(server::MemberOptions& member);

/// Keeps ZooKeeper out of the dataDir in which a command has just created `member`, and prints the way back.
void fence_zookeeper_and_report(const zookeeper::ZookeeperSettings& settings, const server::MemberOptions& member);

}  // namespace quorate
