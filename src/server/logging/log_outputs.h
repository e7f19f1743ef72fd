#pragma once
// Log destinations: --log-outputs, following etcd's rules.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/config/log_options.h"

namespace spdlog::sinks {
class sink;
}

namespace quorate::server {

struct LogOptions;

using LogSinks = std::vector<std::shared_ptr<spdlog::sinks::sink>>;

/// Opens a sink for each output: "default" (stderr), "stderr", "stdout" or a file to append to. With `rotation`,
/// exactly one output must be a file. The sinks are thread-safe, because the audit log may share them.
[[nodiscard]] Result<LogSinks> open_log_outputs(const std::vector<std::string>& outputs,
                                                const std::optional<LogRotation>& rotation);

/// The files that the server log and the audit log would write. Fails if the options conflict. Opens nothing.
[[nodiscard]] Result<std::vector<std::string>> log_files_of(const LogOptions& options);

struct AuditOutputs {
  LogSinks main;
  /// For a flood of records that are not effects, which would rotate the main file. Empty if `main` is not a file.
  LogSinks overflow{};
  std::uint64_t file_bytes = 0;  ///< the size at which the main file is rotated
};

/// Opens --audit-log-output. `log_outputs` are those of the server log.
[[nodiscard]] Result<AuditOutputs> open_audit_output(const AuditLogOptions& options,
                                                     const std::vector<std::string>& log_outputs);

}  // namespace quorate::server
