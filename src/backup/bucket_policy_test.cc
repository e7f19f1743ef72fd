#include "backup/bucket_policy.h"

#include <gtest/gtest.h>

#include "backup/upload_pace.h"

namespace quorate::backup {
namespace {

using namespace std::chrono_literals;

TEST(BucketPolicy, RetriesOnlyWhatMaySucceedLater) {
  EXPECT_EQ(bucket_error_of(503, "SlowDown"), ErrorCode::io);
  EXPECT_EQ(bucket_error_of(400, "RequestTimeout"), ErrorCode::io);
  EXPECT_EQ(bucket_error_of(400, "ThrottlingException"), ErrorCode::io);
  EXPECT_EQ(bucket_error_of(307, "TemporaryRedirect"), ErrorCode::io);
  EXPECT_EQ(bucket_error_of(301, "PermanentRedirect"), ErrorCode::invalid);
  EXPECT_EQ(bucket_error_of(505, ""), ErrorCode::invalid);
  EXPECT_EQ(bucket_error_of(400, "ExpiredToken"), ErrorCode::permission_denied);
  EXPECT_EQ(bucket_error_of(403, "QuotaExceeded"), ErrorCode::no_space);
  EXPECT_EQ(bucket_error_of(404, "NoSuchKey"), ErrorCode::not_found);
  EXPECT_EQ(bucket_error_of(404, ""), ErrorCode::invalid) << "a proxy's 404 does not prove that an object is lost";
}

TEST(BucketPolicy, PausesAndRenewalsAreBounded) {
  EXPECT_EQ(retry_pause(1, 0), 50ms);
  EXPECT_EQ(retry_pause(1000, 1599), 3199ms);
  EXPECT_EQ(renewal_delay(1h), 30min);
  EXPECT_EQ(renewal_delay(1000h), 1h);
  EXPECT_EQ(renewal_delay(-1h), 10s);
}

TEST(BucketPolicy, ReadsManySmallOrFewLargeObjectsAhead) {
  ReadAheadWindow window;
  for (int i = 0; i < 100; ++i) {
    window.note_read(1000);
  }
  EXPECT_EQ(window.objects(), ReadAheadWindow::kMaxObjects);
  window.note_read(8U << 20);
  EXPECT_EQ(window.objects(), 4U);
  window.note_read(200U << 20);
  EXPECT_EQ(window.objects(), 1U);
}

TEST(UploadPace, SkipsRoundsOnlyWhileAllServicesAreIdle) {
  UploadPace pace(1s, 5min);
  EXPECT_FALSE(pace.is_due(29'999, 0));
  EXPECT_TRUE(pace.is_due(30'000, 0));
  EXPECT_TRUE(pace.is_due(-60'000, 0)) << "the clocks went back";
  pace.note_busy_round();
  EXPECT_TRUE(pace.is_due(1, 0));
  EXPECT_FALSE(pace.is_due(1, 1));
  EXPECT_TRUE(UploadPace(1s, 8s).is_due(2000, 0)) << "an idle backup must not become overdue";
}

}  // namespace
}  // namespace quorate::backup
