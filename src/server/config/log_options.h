#pragma once
// The values of --log-format and --log-rotation-config-json, following etcd's rules, and of the audit log's flags.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::server {

enum class LogFormat : std::uint8_t { automatic, console, json };

/// When a log file is rotated, and how old files are retained. A limit of 0 means no limit.
struct LogRotation {
  std::uint64_t max_megabytes = 100;
  std::uint32_t max_age_days = 0;
  std::uint32_t max_backups = 0;
  bool has_local_time = false;  ///< names of old files use local time, not UTC
  bool compresses = false;      ///< old files are compressed with gzip
};

struct AuditLogOptions {
  std::string output{};  ///< "stdout", "stderr" or a file; empty if the audit log is disabled
  LogRotation rotation{.max_backups = 9};
};

/// Parses {"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}; keys may be missing.
[[nodiscard]] Result<LogRotation> parse_log_rotation(std::string_view json);

}  // namespace quorate::server
