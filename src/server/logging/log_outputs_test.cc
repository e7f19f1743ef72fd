// Log files are appended to after a restart, and are rotated, removed and compressed as in lumberjack.

#include "server/logging/log_outputs.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <regex>
#include <sstream>

#include <gtest/gtest.h>
#include <unistd.h>

#include "server/logging/audit_log.h"
#include "server/logging/event_log.h"
#include "server/logging/rotating_log.h"

namespace quorate::server {
namespace {

namespace fs = std::filesystem;

class LogOutputsTest : public ::testing::Test {
 protected:
  LogOutputsTest() { fs::create_directory(directory_); }
  ~LogOutputsTest() override { fs::remove_all(directory_); }

  [[nodiscard]] std::string path(const std::string& name) const { return directory_ + "/" + name; }
  [[nodiscard]] static std::string read(const std::string& file) {
    std::stringstream text;
    text << std::ifstream(file).rdbuf();
    return text.str();
  }
  [[nodiscard]] std::vector<std::string> names() const {
    std::vector<std::string> found;
    for (const auto& entry : fs::directory_iterator(directory_)) {
      found.push_back(entry.path().filename());
    }
    std::ranges::sort(found);
    return found;
  }

  const std::string directory_ = ::testing::TempDir() + "quorate_log_outputs_" + std::to_string(::getpid());
};

TEST_F(LogOutputsTest, LinesHaveZapsFormInEachFile) {
  for (int start = 0; start < 2; ++start) {
    Result<LogSinks> sinks = open_log_outputs({path("a.log"), path("b.log")}, std::nullopt);
    ASSERT_TRUE(sinks.has_value());
    EventLog log(LogFormat::json, "info", std::move(*sinks));
    log.debug("not written");
    log.info("hello", {{"name", "a \"b\""}});
  }
  const std::regex line(
      R"(\{"level":"info","ts":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z","caller":"server/logging/log_outputs_test\.cc:\d+",)"
      R"("msg":"hello","name":"a \\"b\\""\}\n)");
  const std::string text = read(path("a.log"));
  EXPECT_TRUE(std::regex_match(text.substr(0, text.find('\n') + 1), line)) << text;
  EXPECT_EQ(std::ranges::count(text, '\n'), 2) << "a restart continues the file";
  EXPECT_EQ(read(path("b.log")).size(), text.size());
}

TEST_F(LogOutputsTest, TheConsoleFormIsZaps) {
  {
    EventLog log(LogFormat::console, "info", *open_log_outputs({path("a.log")}, std::nullopt));
    log.warn("hello", {{"name", "x"}});
    log.info("no fields");
  }
  const std::regex lines(
      "[-0-9]{10}T[:0-9]{8}\\.[0-9]{6}Z\twarn\tserver/logging/log_outputs_test\\.cc:[0-9]+\thello\t"
      "\\{\"name\":\"x\"\\}\n[^\n]*\tno fields\n");
  EXPECT_TRUE(std::regex_match(read(path("a.log")), lines)) << read(path("a.log"));
}

TEST_F(LogOutputsTest, AFullFileIsReplacedAndOldOnesAreCompressedAndRemoved) {
  const Result<LogRotation> rotation = parse_log_rotation(R"({"maxsize": 1, "maxbackups": 2, "compress": true})");
  ASSERT_TRUE(rotation.has_value());
  const Result<std::shared_ptr<RotatingLog>> rotating = RotatingLog::open(path("etcd.log"), *rotation);
  ASSERT_TRUE(rotating.has_value());
  EventLog log(LogFormat::json, "info", {*rotating});
  for (int i = 0; i < 45; ++i) {
    log.info("long", {{"text", std::to_string(i) + std::string(100'000, 'x')}});
    ::usleep(1000);  // old files are named by the millisecond
  }
  (*rotating)->drain();
  const std::vector<std::string> found = names();
  ASSERT_EQ(found.size(), 3U);
  const std::regex old(R"(etcd-\d{4}-\d\d-\d\dT\d\d-\d\d-\d\d\.\d{3}\.log\.gz)");
  EXPECT_TRUE(std::regex_match(found[0], old)) << found[0];
  EXPECT_TRUE(std::regex_match(found[1], old)) << found[1];
  EXPECT_EQ(found[2], "etcd.log");
  EXPECT_LT(fs::file_size(path("etcd.log")), 1U << 20);
  EXPECT_LT(fs::file_size(path(found[0])), 100'000U);
  EXPECT_NE(read(path("etcd.log")).find("\"44xxx"), std::string::npos);
}

TEST_F(LogOutputsTest, RefusesWhatEtcdRefuses) {
  EXPECT_FALSE(open_log_outputs({"default", path("a")}, std::nullopt).has_value());
  EXPECT_FALSE(open_log_outputs({"stderr"}, LogRotation()).has_value());
  EXPECT_FALSE(open_log_outputs({path("a"), path("b")}, LogRotation()).has_value());
  EXPECT_FALSE(open_log_outputs({"/proc/nothing/here"}, std::nullopt).has_value());
  EXPECT_FALSE(parse_log_rotation("{\"maxsize\": \"many\"}").has_value());
  EXPECT_FALSE(parse_log_rotation("[").has_value());
}

TEST_F(LogOutputsTest, the_audit_log_is_rotated_even_after_its_file_was_deleted) {
  AuditLog log(open_audit_output({path("audit.log"), {.max_megabytes = 1, .max_backups = 1}}, {}).value());
  fs::remove(path("audit.log"));
  for (const char letter : {'a', 'b'}) {
    log.write(service::AuditKind::effect, json::Object().text("text", std::string(600'000, letter)));
  }
  log.drain();
  EXPECT_EQ(names().size(), 3U) << "an old file, and the overflow file";
  EXPECT_LT(fs::file_size(path("audit.log")), 1U << 20);
}

TEST_F(LogOutputsTest, a_record_that_could_only_go_to_a_deleted_file_is_counted) {
  AuditLog log(open_audit_output({path("audit.log")}, {}).value());
  const auto write = [&log](std::string_view key) {
    log.write(service::AuditKind::effect, json::Object().text("key", key));
    log.drain();
  };
  fs::rename(path("audit.log"), path("moved"));
  fs::create_directory(path("audit.log"));  // not even root can open it
  write("kept");
  EXPECT_TRUE(read(path("moved")).contains("kept"));
  EXPECT_FALSE(RotatingLog::reopen_all().has_value());
  fs::remove(path("moved"));
  write("lost");
  EXPECT_EQ(log.dropped(AuditLog::write_failed), 1U);
  fs::remove(path("audit.log"));
  write("again");
  EXPECT_TRUE(read(path("audit.log")).contains("again"));
}

TEST_F(LogOutputsTest, a_truncated_file_is_not_rotated_before_it_is_full_again) {
  AuditLog log(open_audit_output({path("audit.log"), {.max_megabytes = 1, .max_backups = 1}}, {}).value());
  for (int i = 0; i < 2; ++i) {
    fs::resize_file(path("audit.log"), 0);
    for (int part = 0; part < 6; ++part) {
      log.write(service::AuditKind::effect, json::Object().text("text", std::string(100'000, 'a')));
    }
    log.drain();
  }
  EXPECT_EQ(names(), (std::vector<std::string>{"audit.log", "audit.overflow.log"}));
  EXPECT_TRUE(read(path("audit.log")).starts_with('{'));
}

TEST_F(LogOutputsTest, refusals_never_rotate_the_audit_log) {
  AuditLog log(open_audit_output({path("audit.log"), {.max_megabytes = 1, .max_backups = 1}}, {}).value());
  log.write(service::AuditKind::effect, json::Object().text("key", "kept"));
  for (int second = 0; second < 100; ++second) {
    log.write(service::AuditKind::refusal, json::Object().text("text", std::string(50'000, 'r')));
    log.tick();
    log.drain();
  }
  std::string first_line;
  std::getline(std::ifstream(path("audit.log")), first_line);
  EXPECT_TRUE(first_line.contains("kept"));
  EXPECT_GT(fs::file_size(path("audit.log")), 100'000U) << "the first refusals are in the main file";
  EXPECT_GT(fs::file_size(path("audit.overflow.log")), 0U);
}

TEST_F(LogOutputsTest, the_audit_log_refuses_a_file_that_it_cannot_rotate) {
  EXPECT_FALSE(open_audit_output({"/dev/null"}, {}).has_value());
  EXPECT_FALSE(open_audit_output({path("both.log")}, {path("both.log")}).has_value());
}

}  // namespace
}  // namespace quorate::server
