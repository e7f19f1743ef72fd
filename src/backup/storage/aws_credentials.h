#pragma once
// Credentials for S3, from the source that the environment selects (docs/operating/backups.md#s3).
//
// Invariants:
//   1. Only one source is asked. If it fails, the command does not continue under another identity.
//   2. No error has a secret or a token.
// Blocking and thread-safe.

#include <chrono>
#include <mutex>
#include <optional>
#include <string>

#include "base/result.h"

namespace quorate::backup {

struct AwsKeys {
  std::string id{};
  std::string secret{};
  std::string token{};
  std::string expiration{};  ///< RFC 3339, or empty
  friend bool operator==(const AwsKeys&, const AwsKeys&) = default;
};

class AwsCredentials {
 public:
  using Source = Result<AwsKeys> (*)();

  /// Sends no request.
  [[nodiscard]] static Result<Source> select_source();
  explicit AwsCredentials(Source source) : source_(source) {}

  /// Renews the keys long before they expire. If that fails, the old ones are used until S3 refuses them.
  [[nodiscard]] Result<AwsKeys> keys();
  /// Makes the next keys() ask the source, unless these keys have already been replaced.
  void note_refused(const AwsKeys& refused);

 private:
  const Source source_;
  std::mutex mutex_;
  std::optional<AwsKeys> keys_;
  std::chrono::steady_clock::time_point renew_at_;
};

}  // namespace quorate::backup
