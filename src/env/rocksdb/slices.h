#pragma once
// Converts between RocksDB's views of bytes and ours. Used in this folder only.

#include <rocksdb/slice.h>

#include "base/bytes.h"

namespace quorate::env {

[[nodiscard]] inline rocksdb::Slice slice_of(ByteView bytes) { return {bytes.data(), bytes.size()}; }
[[nodiscard]] inline ByteView view_of(const rocksdb::Slice& slice) { return {slice.data(), slice.size()}; }

}  // namespace quorate::env
