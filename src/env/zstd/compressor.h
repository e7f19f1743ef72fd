#pragma once
// The Compressor of real nodes. Each block becomes one zstd frame (RFC 8878). The first job starts a thread.

#include <memory>

#include "env/compressor.h"
#include "env/posix/task_runner.h"

namespace quorate::env {

/// `loop` runs the callbacks.
[[nodiscard]] std::unique_ptr<Compressor> make_zstd_compressor(std::shared_ptr<posix::TaskRunner> loop);

}  // namespace quorate::env
