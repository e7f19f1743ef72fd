#include "backup/bucket_policy.h"

#include <algorithm>
#include <utility>

namespace quorate::backup {
namespace {

/// The codes whose HTTP status would mislead.
constexpr std::pair<std::string_view, ErrorCode> kBucketCodes[] = {
    {"NoSuchKey", ErrorCode::not_found},
    {"QuotaExceeded", ErrorCode::no_space},
    {"XMinioAdminBucketQuotaExceeded", ErrorCode::no_space},
    {"XMinioStorageFull", ErrorCode::no_space},
    {"ExpiredToken", ErrorCode::permission_denied},
    {"ExpiredTokenException", ErrorCode::permission_denied},
    {"InvalidToken", ErrorCode::permission_denied},
    {"TokenRefreshRequired", ErrorCode::permission_denied},
    {"BadDigest", ErrorCode::io},
    {"IDPCommunicationError", ErrorCode::io},
    {"IncompleteBody", ErrorCode::io},
    {"InvalidIdentityToken", ErrorCode::io},     // STS also says this if it cannot fetch the issuer's keys
    {"KMS.ThrottlingException", ErrorCode::io},  // a bucket that is encrypted with KMS
    {"OperationAborted", ErrorCode::io},
    {"PriorRequestNotComplete", ErrorCode::io},
    {"RequestLimitExceeded", ErrorCode::io},
    {"RequestThrottled", ErrorCode::io},
    {"RequestTimeout", ErrorCode::io},
    {"SlowDown", ErrorCode::io},
    {"TemporaryRedirect", ErrorCode::io},  // until DNS knows a new bucket
    {"Throttling", ErrorCode::io},
    {"ThrottlingException", ErrorCode::io},
    {"XAmzContentSHA256Mismatch", ErrorCode::io},
};

}  // namespace

ErrorCode bucket_error_of(int status, std::string_view code) {
  for (const auto& [name, error] : kBucketCodes) {
    if (name == code) {
      return error;
    }
  }
  switch (status) {
    case 401:
    case 403: return ErrorCode::permission_denied;
    case 408:
    case 429: return ErrorCode::io;
    case 501:
    case 505: return ErrorCode::invalid;
    case 507: return ErrorCode::no_space;
    default: return status >= 500 ? ErrorCode::io : ErrorCode::invalid;
  }
}

std::chrono::milliseconds retry_pause(int failures, std::uint64_t random) {
  constexpr std::uint64_t kBaseMs = 25;
  constexpr int kMaxDoublings = 6;
  const std::uint64_t min_ms = kBaseMs << std::min(failures, kMaxDoublings);
  return std::chrono::milliseconds(min_ms + random % min_ms);
}

std::chrono::seconds renewal_delay(std::chrono::seconds lifetime) {
  constexpr std::chrono::seconds kIfExpired(10);
  return lifetime.count() <= 0 ? kIfExpired : std::min<std::chrono::seconds>(lifetime / 2, std::chrono::hours(1));
}

void ReadAheadWindow::note_read(std::size_t bytes) {
  const std::size_t expected_bytes = bytes + bytes / 3 + 1;
  objects_ = std::clamp<std::size_t>(kMaxBytes / expected_bytes, 1, std::min(objects_ + 1, kMaxObjects));
}

}  // namespace quorate::backup
