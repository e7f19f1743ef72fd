#include "server/logging/log_outputs.h"

#include <algorithm>
#include <filesystem>

#include <spdlog/sinks/stdout_sinks.h>
#include <unistd.h>

#include "server/config/flag_values.h"
#include "server/config/options.h"
#include "server/logging/rotating_log.h"

namespace quorate::server {
namespace {

constexpr std::string_view kAuditFlag = "audit-log-output";

/// systemd sends a unit's stderr to its journal.
bool is_stream(std::string_view output) {
  return output == "default" || output == "stderr" || output == "stdout" || output == "systemd/journal";
}

Result<std::shared_ptr<spdlog::sinks::sink>> open_file_sink(const std::string& path) {
  Result<std::shared_ptr<RotatingLog>> opened = RotatingLog::open(path);
  if (!opened) {
    return fail(ErrorCode::invalid, format_flag("log-outputs", path) + ": " + opened.error().text);
  }
  return std::move(*opened);
}

Result<std::vector<std::string>> distinct_outputs(const std::vector<std::string>& outputs, bool rotates) {
  std::vector<std::string> all = outputs;
  std::ranges::sort(all);
  all.erase(std::ranges::unique(all).begin(), all.end());
  if (all.size() > 1 && std::ranges::find(all, "default") != all.end()) {
    return fail(ErrorCode::invalid, "--log-outputs: `default` cannot be combined with other outputs",
                "use stderr instead");
  }
  if (rotates && std::ranges::count_if(all, [](const std::string& each) { return !is_stream(each); }) != 1) {
    return fail(ErrorCode::invalid, "--enable-log-rotation needs exactly one file in --log-outputs");
  }
  return all;
}

Status check_audit_file(const std::string& output, const std::vector<std::string>& log_outputs) {
  if (std::ranges::count(log_outputs, output) > 0) {
    return bad_value(kAuditFlag, output, "must not be a file of --log-outputs");
  }
  std::error_code ignored;
  const std::filesystem::file_status file = std::filesystem::symlink_status(output, ignored);
  if (std::filesystem::exists(file) && !std::filesystem::is_regular_file(file)) {
    return bad_value(kAuditFlag, output, "must be stdout, stderr or a regular file, which rotation can rename");
  }
  return {};
}

}  // namespace

Result<std::vector<std::string>> log_files_of(const LogOptions& options) {
  Result<std::vector<std::string>> files = distinct_outputs(options.outputs, options.rotates);
  QUORATE_TRY(files);
  std::erase_if(*files, is_stream);
  if (const std::string& audit = options.audit.output; !audit.empty() && !is_stream(audit)) {
    QUORATE_TRY(check_audit_file(audit, options.outputs));
    files->push_back(audit);
  }
  return files;
}

Result<LogSinks> open_log_outputs(const std::vector<std::string>& outputs, const std::optional<LogRotation>& rotation) {
  const Result<std::vector<std::string>> all = distinct_outputs(outputs, rotation.has_value());
  QUORATE_TRY(all);
  LogSinks sinks;
  for (const std::string& output : *all) {
    if (output == "stdout") {
      sinks.push_back(std::make_shared<spdlog::sinks::stdout_sink_mt>());
    } else if (is_stream(output)) {
      sinks.push_back(std::make_shared<spdlog::sinks::stderr_sink_mt>());
    } else if (rotation) {
      Result<std::shared_ptr<RotatingLog>> opened = RotatingLog::open(output, *rotation);
      QUORATE_TRY(opened);
      sinks.push_back(std::move(*opened));
    } else {
      Result<std::shared_ptr<spdlog::sinks::sink>> opened = open_file_sink(output);
      QUORATE_TRY(opened);
      sinks.push_back(std::move(*opened));
    }
  }
  return sinks;
}

Result<AuditOutputs> open_audit_output(const AuditLogOptions& options, const std::vector<std::string>& log_outputs) {
  const std::string& output = options.output;
  const bool is_shared = std::ranges::find(log_outputs, output) != log_outputs.end();
  if (output == "stdout" && !is_shared) {
    // spdlog has one lock for both streams, with which a blocked stdout would block the server log, and so the loop.
    return AuditOutputs{{std::make_shared<spdlog::sinks::stdout_sink_st>()}};
  }
  if (is_stream(output)) {
    return AuditOutputs{open_log_outputs({output}, std::nullopt).value()};
  }
  QUORATE_TRY(check_audit_file(output, log_outputs));
  std::error_code ignored;
  Result<std::shared_ptr<RotatingLog>> opened = RotatingLog::open(output, options.rotation);
  if (!opened) {
    return bad_value(kAuditFlag, output, opened.error().text);
  }
  if (::access(std::filesystem::absolute(output, ignored).parent_path().c_str(), W_OK) != 0) {
    return bad_value(kAuditFlag, output, "must be in a writable directory, for rotation");
  }
  std::filesystem::path overflow_path(output);
  overflow_path.replace_extension(".overflow" + overflow_path.extension().string());
  Result<std::shared_ptr<RotatingLog>> overflow =
      RotatingLog::open(overflow_path.string(), {.max_megabytes = options.rotation.max_megabytes, .max_backups = 1});
  if (!overflow) {
    return bad_value(kAuditFlag, output, overflow.error().text);
  }
  return AuditOutputs{{std::move(*opened)}, {std::move(*overflow)}, options.rotation.max_megabytes << 20};
}

}  // namespace quorate::server
