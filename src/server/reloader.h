#pragma once
// Applies the settings that need no restart: the log level, and the allowed names of each port.
//
// Invariants:
//   1. If the settings are unusable, nothing changes.
//   2. The names of a port belong to its CA. If the setting for the CA has changed, both wait for the restart. So a
//   file
//      that has lost its TLS settings opens no port to all names.
//   3. A change, a refusal and the need for a restart are logged at every log level.
// Owned by serve_main(). reload() runs on the thread of process/log_signals.h, so it also works while the member waits
// to join, or reopens its node.

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "server/process/reload_request.h"
#include "server/settings_source.h"

namespace quorate::server {

class Reloader {
 public:
  /// `table`: see StoredSettings. All references outlive this object.
  Reloader(const SettingsSource& source, const Program& program, const ServerOptions& options,
           const std::vector<Setting>& table, EventLog& log);

  /// Call it once the options are complete. Until then, reload() refuses.
  void enable();

  /// Blocking.
  ReloadOutcome reload();

 private:
  [[nodiscard]] ReloadOutcome apply(const StoredSettings& stored, EventLog& report);
  /// Replaces the names of the peer port, or of all ports for clients, whose lists must fit each other. Adds their
  /// flags to `reloaded`. On an error, none of them has changed.
  [[nodiscard]] Status replace_names(const StoredSettings& stored, bool of_peers, std::vector<std::string>& reloaded);

  const SettingsSource& source_;
  const Program& program_;
  const ServerOptions& options_;
  EventLog& log_;  ///< the loop's, of which only the level and the outputs are used

  std::mutex mutex_;                             ///< held during a reload
  std::map<std::string, std::string> in_force_;  ///< the values by flag
  std::optional<std::vector<TlsPort>> ports_;    ///< set by enable(); one for each tls::ReloadableNames
};

}  // namespace quorate::server
