#include "server/logging/event_log.h"

#include <chrono>
#include <ctime>
#include <map>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include "base/quoting.h"
#include "base/utc_text.h"
#include "codec/json.h"

namespace quorate::server {
namespace {

constexpr auto kRepeatInterval = std::chrono::minutes(1);
constexpr std::size_t kRememberedLines = 1024;

bool needs_quotes(std::string_view text) {
  return text.empty() || text.find_first_of(" \"=\n\t") != std::string_view::npos;
}

std::string_view level_name(Level level) {
  switch (level) {
    case Level::debug: return "debug";
    case Level::info: return "info";
    case Level::warn: return "warn";
    case Level::error: return "error";
    case Level::fatal: return "fatal";
  }
  return "info";
}

spdlog::level::level_enum spdlog_level(Level level) {
  switch (level) {
    case Level::debug: return spdlog::level::debug;
    case Level::info: return spdlog::level::info;
    case Level::warn: return spdlog::level::warn;
    case Level::error: return spdlog::level::err;
    case Level::fatal: return spdlog::level::critical;
  }
  return spdlog::level::info;
}

std::string caller_of(const std::source_location& where) {
  const std::string_view file = where.file_name();
  const std::size_t src = file.rfind("src/");
  return fmt::format("{}:{}", src == std::string_view::npos ? file : file.substr(src + 4), where.line());
}

}  // namespace

std::string log_timestamp(std::chrono::system_clock::time_point at) {
  return utc_text(std::chrono::floor<std::chrono::microseconds>(at));
}

struct EventLog::Lines {
  std::unique_ptr<spdlog::logger> logger;
  LogFormat format = LogFormat::json;  ///< the output format; `automatic` here selects the human-readable one
  struct Repeat {
    std::chrono::steady_clock::time_point written;
    std::uint64_t suppressed = 0;
  };
  std::map<std::string, Repeat, std::less<>> repeats;

  /// True if the line must be written now. Sets `suppressed` to the number of repeats since it was last written.
  bool admit(const std::string& line, std::uint64_t& suppressed) {
    const auto now = std::chrono::steady_clock::now();
    if (repeats.size() > kRememberedLines) {
      repeats.clear();
    }
    auto [it, is_new] = repeats.try_emplace(line, Repeat{now, 0});
    if (is_new) {
      return true;
    }
    if (now - it->second.written < kRepeatInterval) {
      ++it->second.suppressed;
      return false;
    }
    suppressed = it->second.suppressed;
    it->second = Repeat{now, 0};
    return true;
  }
};

EventLog::EventLog(LogFormat format, std::string_view level, LogSinks outputs) : lines_(std::make_unique<Lines>()) {
  lines_->logger = std::make_unique<spdlog::logger>("quorate", outputs.begin(), outputs.end());
  lines_->logger->set_pattern("%v");
  set_level(level);
  lines_->logger->flush_on(spdlog::level::debug);
  const bool is_for_people = format == LogFormat::automatic && isatty(STDERR_FILENO) != 0;
  if (is_for_people) {
    lines_->format = LogFormat::automatic;
  } else if (format == LogFormat::console) {
    lines_->format = format;
  } else {
    lines_->format = LogFormat::json;
  }
}

EventLog::~EventLog() = default;

const LogSinks& EventLog::outputs() const { return lines_->logger->sinks(); }

std::string EventLog::level() const {
  const auto name = spdlog::level::to_string_view(lines_->logger->level());
  return {name.data(), name.size()};
}

void EventLog::set_level(std::string_view level) {
  const bool is_highest = level == "panic" || level == "fatal";
  lines_->logger->set_level(is_highest ? spdlog::level::critical : spdlog::level::from_str(std::string(level)));
}

void EventLog::write_line(Level level, std::string_view message, std::span<const Field> fields,
                          std::source_location where) {
  if (!lines_->logger->should_log(spdlog_level(level))) {
    return;
  }
  std::string text;
  const bool is_for_people = lines_->format == LogFormat::automatic;
  if (level == Level::fatal && is_for_people) {
    return;  // the program prints the same error on the terminal when it exits
  }
  const auto add = [&text, is_for_people](std::string_view name, std::string_view value) {
    if (is_for_people) {
      text += fmt::format(" {}={}", name, needs_quotes(value) ? json::text(value) : value);
    } else {
      text += "," + json::text(name) + ":" + json::text(value);
    }
  };
  for (const Field& field : fields) {
    add(field.first, field.second);
  }
  std::uint64_t suppressed = 0;
  if (!lines_->admit(std::string(message) + text, suppressed)) {
    return;
  }
  if (suppressed > 0) {
    add("repeated", std::to_string(suppressed));
  }
  const auto now = std::chrono::time_point_cast<std::chrono::microseconds>(std::chrono::system_clock::now());
  const auto micros = now.time_since_epoch().count() % 1'000'000;
  const std::time_t seconds = std::chrono::system_clock::to_time_t(now);
  if (is_for_people) {
    std::tm local{};
    ::localtime_r(&seconds, &local);
    lines_->logger->log(spdlog_level(level), "{:%H:%M:%S}.{:03} {:5} {}{}", local, micros / 1000, level_name(level),
                        terminal_text(message), terminal_text(text));
    return;
  }
  const std::string time = log_timestamp(now);
  if (lines_->format == LogFormat::json) {
    lines_->logger->log(spdlog_level(level), R"({{"level":"{}","ts":"{}","caller":"{}","msg":{}{}}})",
                        level_name(level), time, caller_of(where), json::text(message), text);
  } else {
    lines_->logger->log(spdlog_level(level), "{}\t{}\t{}\t{}{}", time, level_name(level), caller_of(where),
                        terminal_text(message), text.empty() ? "" : "\t{" + text.substr(1) + "}");
  }
}

}  // namespace quorate::server
