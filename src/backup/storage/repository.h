#pragma once
// The object stores behind a repository. Blocking and thread-safe. Format: docs/internals/formats/backup.md.

#include <chrono>
#include <memory>
#include <string>

#include "backup/object_store.h"

namespace quorate::backup {

inline constexpr std::size_t kMaxObjectBytes = 256U << 20;

using StorePointer = std::unique_ptr<ObjectStore>;

/// `location` is a directory or s3://BUCKET/PREFIX. Objects are compressed, checksummed and bound to their names. With
/// a `key_file` they are encrypted, and no others are accepted. Reports progress, and fails after an interruption.
/// A bucket retries each request for up to `retry_timeout`.
[[nodiscard]] Result<StorePointer> open_repository(const std::string& location, const std::string& key_file,
                                                   std::chrono::seconds retry_timeout);

[[nodiscard]] inline bool names_directory(const std::string& location) { return !location.contains("://"); }

/// Tells the members which holds and reports belong together. It is equal for all spellings of a location, and differs
/// between machines and S3 endpoints. It is not stored in the repository, whose failure must be reported too.
[[nodiscard]] std::string repository_identity(const std::string& location);

/// Compresses and checksums the objects of `base`. `key` has 32 bytes and encrypts them, or is empty.
[[nodiscard]] StorePointer seal_objects(StorePointer base, std::string key);

// These store the bytes as they are.
[[nodiscard]] StorePointer open_directory(const std::string& path);
[[nodiscard]] Result<StorePointer> open_bucket(std::string_view bucket_and_prefix, std::chrono::seconds retry_timeout);

}  // namespace quorate::backup
