#include "server/logging/log_outputs.h"

#include <algorithm>

#include <spdlog/sinks/basic_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>

#include "server/config/flag_values.h"
#include "server/logging/rotating_log.h"

namespace quorate::server {
namespace {

bool is_stream(std::string_view output) { return output == "default" || output == "stderr" || output == "stdout"; }

Result<std::shared_ptr<spdlog::sinks::sink>> open_file_sink(const std::string& path) {
  try {
    return std::make_shared<spdlog::sinks::basic_file_sink_st>(path);
  } catch (const spdlog::spdlog_ex& error) {
    return fail(ErrorCode::invalid, format_flag("log-outputs", path) + ": " + error.what());
  }
}

}  // namespace

Result<LogSinks> open_log_outputs(const std::vector<std::string>& outputs, const std::optional<LogRotation>& rotation) {
  std::vector<std::string> all = outputs;
  std::ranges::sort(all);
  all.erase(std::ranges::unique(all).begin(), all.end());
  if (all.size() > 1 && std::ranges::find(all, "default") != all.end()) {
    return fail(ErrorCode::invalid, "--log-outputs: `default` cannot be combined with other outputs",
                "use stderr instead");
  }
  if (rotation && std::ranges::count_if(all, [](const std::string& each) { return !is_stream(each); }) != 1) {
    return fail(ErrorCode::invalid, "--enable-log-rotation needs exactly one file in --log-outputs");
  }
  LogSinks sinks;
  for (const std::string& output : all) {
    if (output == "stdout") {
      sinks.push_back(std::make_shared<spdlog::sinks::stdout_sink_st>());
    } else if (is_stream(output)) {
      sinks.push_back(std::make_shared<spdlog::sinks::stderr_sink_st>());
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

}  // namespace quorate::server
