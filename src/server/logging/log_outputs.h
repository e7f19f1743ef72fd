#pragma once
// Log destinations: --log-outputs, following etcd's rules.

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

using LogSinks = std::vector<std::shared_ptr<spdlog::sinks::sink>>;

/// Opens a sink for each output: "default" (stderr), "stderr", "stdout" or a file to append to. With `rotation`,
/// exactly one output must be a file.
[[nodiscard]] Result<LogSinks> open_log_outputs(const std::vector<std::string>& outputs,
                                                const std::optional<LogRotation>& rotation);

}  // namespace quorate::server
