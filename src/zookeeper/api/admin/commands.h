#pragma once
// The commands of ZooKeeper's admin server: /commands/NAME returns as JSON what four-letter words return as text.
//
// Pure functions.

#include <optional>
#include <string>
#include <string_view>

#include "zookeeper/api/server_report.h"

namespace quorate::zookeeper {

/// The primary name of a command, given any of its names: "srvr" gives "server_stats". Empty if there is no such
/// command.
[[nodiscard]] std::string_view admin_command_of(std::string_view name);

/// Returns an empty Listing of the kind that must be collected for the command's ServerReport, or nullopt if the
/// command needs none. `command` must be the command's primary name, not an alias.
[[nodiscard]] std::optional<Listing> listing_for_admin_command(std::string_view command);

/// HTML with a link to each command below `url`.
[[nodiscard]] std::string list_admin_commands(std::string_view url);

/// Returns the JSON response to `command`, which must be a primary name. This function has no side effects: for a reset
/// command, the caller must perform the reset first.
[[nodiscard]] std::string admin_command_response(std::string_view command, const ServerReport& server);

/// A response that contains only an error.
[[nodiscard]] std::string refuse_admin_command(std::string_view command, std::string_view error);

}  // namespace quorate::zookeeper
