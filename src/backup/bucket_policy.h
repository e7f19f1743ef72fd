#pragma once
// The decisions of an S3 client: what to retry and when, when to renew credentials, and how far to read ahead. Pure.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/result.h"

namespace quorate::backup {

/// Classifies a failed response of S3 or of a credentials service, by its HTTP status and the `Code` in its body.
/// ErrorCode::io: the same request may succeed later. ErrorCode::permission_denied: new credentials may help.
[[nodiscard]] ErrorCode bucket_error_of(int status, std::string_view code);

/// The pause after this many failed attempts: exponential backoff with jitter.
[[nodiscard]] std::chrono::milliseconds retry_pause(int failures, std::uint64_t random);

/// How long credentials are used before they are renewed. A wrong clock may give any `lifetime`.
[[nodiscard]] std::chrono::seconds renewal_delay(std::chrono::seconds lifetime);

/// Fetches many small objects at once, but few large ones. A size is known only afterwards.
class ReadAheadWindow {
 public:
  static constexpr std::size_t kMaxObjects = 32;
  static constexpr std::size_t kMaxBytes = 48U << 20;

  void note_read(std::size_t bytes);
  [[nodiscard]] std::size_t objects() const { return objects_; }
  /// A larger object is not read ahead, but when its turn comes.
  [[nodiscard]] std::size_t max_object_bytes() const { return kMaxBytes / objects_; }

 private:
  std::size_t objects_ = 2;
};

}  // namespace quorate::backup
