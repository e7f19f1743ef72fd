#include "server/logging/audit_log.h"

#include <memory>
#include <mutex>
#include <vector>

#include <gtest/gtest.h>

#include "server/logging/rotating_log.h"

namespace quorate::server {
namespace {

/// Hangs while the test holds its mutex.
class StallingSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  using base_sink::mutex_;
  std::vector<std::string> lines;
  bool is_full = false;

 private:
  void sink_it_(const spdlog::details::log_msg& line) override {
    if (is_full) {
      spdlog::throw_spdlog_ex("no space");
    }
    lines.emplace_back(line.payload.data(), line.payload.size());
  }
  void flush_() override {}
};

class AuditLogTest : public ::testing::Test {
 protected:
  using enum service::AuditKind;
  const std::shared_ptr<StallingSink> sink = std::make_shared<StallingSink>();
  const json::Object record = json::Object().text("key", std::string(1000, 'k'));
};

TEST_F(AuditLogTest, a_hanging_output_costs_records_and_blocks_nobody) {
  for (const AuditLimits limits : {AuditLimits{.queued_lines = 2}, AuditLimits{.queued_bytes = 3000}}) {
    sink->lines.clear();
    AuditLog log({.main = {sink}}, limits);
    {
      const std::lock_guard hangs(sink->mutex_);
      for (int i = 0; i < 5; ++i) {
        log.write(effect, record);
        log.tick();
      }
    }
    log.drain();
    log.write(effect, record);
    log.tick();
    log.drain();
    EXPECT_EQ(log.dropped(AuditLog::queue_full), 3U);
    ASSERT_EQ(sink->lines.size(), 4U);
    EXPECT_TRUE(sink->lines[2].ends_with(R"("reason":"queue_full","dropped":3})"));
  }
}

TEST_F(AuditLogTest, failed_writes_are_reported_when_the_output_works_again) {
  {
    AuditLog log({.main = {sink}});
    sink->is_full = true;
    log.write(effect, record);
    log.drain();
    log.tick();
    log.drain();
    sink->is_full = false;
  }
  ASSERT_EQ(sink->lines.size(), 1U);
  EXPECT_TRUE(sink->lines[0].ends_with(R"("reason":"write_failed","dropped":1})"));
}

TEST_F(AuditLogTest, a_full_disk_is_counted) {
  AuditLog log({.main = {RotatingLog::open("/dev/full", {}).value()}});
  log.write(effect, record);
  log.drain();
  EXPECT_EQ(log.dropped(AuditLog::write_failed), 1U);
}

TEST_F(AuditLogTest, the_rate_limit_spares_other_records) {
  AuditLog log({.main = {sink}}, {.rate_limited_bytes_per_second = 1000});
  log.write(refusal, record);
  log.write(refusal, record);
  log.write(effect, record);
  log.write(failed_login, record);
  log.tick();
  log.write(refusal, record);
  log.drain();
  EXPECT_EQ(log.dropped(AuditLog::rate_limited), 1U);
  EXPECT_EQ(sink->lines.size(), 5U);
}

TEST_F(AuditLogTest, refusals_leave_the_queue_to_effects) {
  AuditLog log({.main = {sink}}, {.queued_lines = 20});
  const std::lock_guard hangs(sink->mutex_);
  for (const service::AuditKind kind : {refusal, effect}) {
    for (int i = 0; i < 18; ++i) {
      log.write(kind, record);
    }
  }
  EXPECT_EQ(log.dropped(AuditLog::rate_limited), 16U);
  EXPECT_EQ(log.dropped(AuditLog::queue_full), 0U);
}

}  // namespace
}  // namespace quorate::server
