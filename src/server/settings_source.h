#pragma once
// Where a member's settings come from: its arguments, its variables, the file of those variables, and the configuration
// file. Reads them again as the next start would, for a reload (reloader.h) and for the diagnosis (file_monitor.h).
//
// Invariants:
//   1. Reading changes nothing in the running member: it fills new options and new products.
//   2. A variable of the process overrides the environment file, unless it had the file's value at the start. Then it
//      is taken to come from the file, as with systemd's EnvironmentFile=.
//   3. A pipe is never read a second time.
// Owned by serve_main(). Blocking. After note_start(), any thread may call the const functions.

#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/config/flag_parser.h"
#include "server/listen/tls_port.h"
#include "server/serve.h"

namespace quorate::server {

/// The settings as they are on disk.
struct StoredSettings {
  ParsedFlags parsed{};
  std::vector<Setting> table{};  ///< effective_settings(), before the defaults that depend on other settings
  std::vector<TlsPort> ports{};
};

class SettingsSource {
 public:
  /// Names the environment file.
  static constexpr const char* kFileVariable = "QUORATE_ENVIRONMENT_FILE";

  /// `program` and `arguments` outlive this object. `environment`: see read_environment().
  SettingsSource(const Program& program, std::span<const std::string> arguments, const char* const* environment);

  [[nodiscard]] const EnvironmentVariables& variables_at_start() const { return at_start_; }
  /// Takes the result of parsing the arguments and variables_at_start().
  void note_start(const Flags& flags, const ParsedFlags& parsed);

  /// The environment file and the configuration file that it or the arguments named last. Empty if there is nothing to
  /// read again.
  [[nodiscard]] std::vector<std::string> files() const;
  /// Those, and the files of presets, such as a zoo.cfg. A start reads them too, but a reload applies nothing of them.
  [[nodiscard]] std::vector<std::string> files_of_start() const;

  /// Fails if a start would refuse the settings or their files, or if the environment file has a mistake or has
  /// become unreadable. The error may quote a secret.
  [[nodiscard]] Result<StoredSettings> read_for_reload() const;
  /// The settings of the next start; nullopt if they are unknown, or cannot have changed. Fails if it would refuse
  /// them. The error has none of their values.
  [[nodiscard]] Result<std::optional<StoredSettings>> read_for_diagnosis() const;

 private:
  struct Variables {
    EnvironmentVariables merged;
    Status file_status{};  ///< an error: the file is missing or unreadable, or has a mistake
    bool is_known = true;  ///< false: the file exists, but is unreadable. systemd reads it as root
  };

  [[nodiscard]] Variables read_variables() const;
  [[nodiscard]] Result<StoredSettings> read_with(const EnvironmentVariables& variables) const;

  const Program& program_;
  const std::span<const std::string> arguments_;
  std::string environment_file_;  ///< empty if there is none
  bool had_environment_file_ = false;
  bool is_origin_known_ = true;      ///< false: `of_process_` may have variables that came from the file
  EnvironmentVariables of_process_;  ///< without those that came from the file
  EnvironmentVariables at_start_;
  std::vector<std::string> preset_files_;
  std::vector<Setting> table_at_start_;
  bool has_pipe_ = false;  ///< among the files that have settings

  mutable std::mutex mutex_;
  mutable std::string config_file_;  ///< guarded by `mutex_`
};

}  // namespace quorate::server
