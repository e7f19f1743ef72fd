#pragma once
// Files that make etcd refuse Quorate's directories. Without them etcd finds no data of its own, serves an empty store,
// and deletes the content of its --wal-dir (docs/internals/design/backups.md#fenced-data-directories).
//
// Invariants:
//   1. The fence is durable before a node writes to its log, and before any file of etcd is moved.
//   2. No part of it is in the folder `member`, where a start would take it for an incomplete restore.
// Blocking.

#include <string>
#include <string_view>

#include "base/result.h"

namespace quorate::server {

/// Fences `data_dir`, and the directory to which its `log` links. Changes no file that exists.
[[nodiscard]] Status fence_etcd(const std::string& data_dir);

/// True if fence_etcd() creates a file with this name, in either directory.
[[nodiscard]] bool is_etcd_fence_name(std::string_view name);

}  // namespace quorate::server
