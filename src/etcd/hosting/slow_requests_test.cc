#include "etcd/hosting/slow_requests.h"

#include <filesystem>
#include <fstream>
#include <sstream>

#include <gtest/gtest.h>
#include <unistd.h>

#include "etcd/service/fake_service_for_test.h"

namespace quorate::etcd {
namespace {

using std::chrono::milliseconds;

class SlowRequestsTest : public ::testing::Test {
 protected:
  ~SlowRequestsTest() override { std::filesystem::remove(file_); }

  std::string lines() {
    std::stringstream text;
    text << std::ifstream(file_).rdbuf();
    return text.str();
  }

  const std::string file_ = ::testing::TempDir() + "quorate_slow_requests_" + std::to_string(::getpid());
  server::EventLog log_{server::LogFormat::json, "info", *server::open_log_outputs({file_}, std::nullopt)};
  testing::FakeTime time_;
  group::PutLatencyStages stages_{time_};
  SlowRequests slow_{{}, time_, stages_, log_};
};

TEST_F(SlowRequestsTest, TheLineTellsWhereTheTimeWent) {
  stages_.on_proposed();
  stages_.on_appended(LogIndex(1));
  stages_.on_write(WriteSeq(1));
  time_.pass(milliseconds(350));
  stages_.on_durable(WriteSeq(1));
  stages_.on_commit(LogIndex(1));
  time_.pass(milliseconds(20));
  stages_.on_applied(LogIndex(1));
  slow_.on_slow({.method = "/etcdserverpb.KV/Put",
                 .remote = "10.0.0.1:77",
                 .took = milliseconds(370),
                 .request = "\x0A\x01k\x12\x03val",
                 .response_bytes = 20});
  const std::string line = lines();
  for (const std::string_view part :
       {R"("level":"warn")", R"("msg":"request stats","time spent":"370ms","remote":"10.0.0.1:77")",
        R"("request content":"key:\"k\" value_size:3")", R"("consensus":"350ms","disk":"350ms","apply":"20ms")"}) {
    EXPECT_NE(line.find(part), std::string::npos) << part << "\n" << line;
  }
}

TEST_F(SlowRequestsTest, AReadIsSlowEarlierThanAWrite) {
  slow_.on_slow({.method = "/etcdserverpb.KV/Put", .took = milliseconds(200)});
  EXPECT_EQ(lines(), "");
  slow_.on_slow({.method = "/etcdserverpb.KV/Range", .took = milliseconds(200), .is_read = true});
  EXPECT_NE(lines().find(R"("msg":"apply request took too long","took":"200ms","expected-duration":"100ms")"),
            std::string::npos);
}

TEST_F(SlowRequestsTest, ThereAreFewLinesASecond) {
  for (int i = 0; i < 100; ++i) {
    slow_.on_slow({.method = "/etcdserverpb.KV/Put", .took = milliseconds(1000 + i)});
  }
  std::string text = lines();
  EXPECT_EQ(std::ranges::count(text, '\n'), SlowRequests::kPerSecond);
  time_.pass(milliseconds(1000));
  slow_.on_slow({.method = "/etcdserverpb.KV/Put", .took = milliseconds(2000)});
  EXPECT_NE(lines().find(R"("left-out":"95")"), std::string::npos);
}

}  // namespace
}  // namespace quorate::etcd
