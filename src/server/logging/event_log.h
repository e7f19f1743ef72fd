#pragma once
// The node's structured log: one line per event. The format is `key=value` on a terminal, and otherwise etcd's JSON
// (level, ts, caller, msg, then the fields) or that of zap's console encoder.
//
// An identical line is written at most once per minute; the next one reports how many were suppressed. Not thread-safe:
// use it only on the loop.

#include <chrono>
#include <initializer_list>
#include <memory>
#include <source_location>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "node/context/node_context.h"
#include "server/logging/log_outputs.h"

namespace quorate::server {

enum class Level : std::uint8_t { debug, info, warn, error, fatal };

using Field = std::pair<std::string_view, std::string>;

/// For example 2026-01-31T12:00:00.000000Z.
[[nodiscard]] std::string log_timestamp(std::chrono::system_clock::time_point at);

class EventLog {
 public:
  /// Lines below `level` are dropped. The level "panic" is treated as "fatal".
  EventLog(LogFormat format, std::string_view level, LogSinks outputs);
  ~EventLog();
  EventLog(const EventLog&) = delete;
  EventLog& operator=(const EventLog&) = delete;

  [[nodiscard]] const LogSinks& outputs() const;
  // Any thread may call these two, and outputs().
  [[nodiscard]] std::string level() const;
  void set_level(std::string_view level);

  /// Like write(), for a set of fields that is built at run time.
  void write_line(Level level, std::string_view message, std::span<const Field> fields,
                  std::source_location where = std::source_location::current());

  void write(Level level, std::string_view message, std::initializer_list<Field> fields = {},
             std::source_location where = std::source_location::current()) {
    write_line(level, message, {fields.begin(), fields.size()}, where);
  }

  void debug(std::string_view message, std::initializer_list<Field> fields = {},
             std::source_location where = std::source_location::current()) {
    write(Level::debug, message, fields, where);
  }
  void info(std::string_view message, std::initializer_list<Field> fields = {},
            std::source_location where = std::source_location::current()) {
    write(Level::info, message, fields, where);
  }
  void warn(std::string_view message, std::initializer_list<Field> fields = {},
            std::source_location where = std::source_location::current()) {
    write(Level::warn, message, fields, where);
  }
  void error(std::string_view message, std::initializer_list<Field> fields = {},
             std::source_location where = std::source_location::current()) {
    write(Level::error, message, fields, where);
  }

  /// Logs a notice from the node's I/O-free components.
  void log_notice(const node::Notice& notice) {
    using node::Severity;
    const Severity severity = notice.severity;
    Level line_level = Level::info;
    if (severity == Severity::error) {
      line_level = Level::error;
    } else if (severity == Severity::warning) {
      line_level = Level::warn;
    }
    write_line(line_level, notice.message, notice.fields, notice.where);
  }

 private:
  struct Lines;
  std::unique_ptr<Lines> lines_;
};

}  // namespace quorate::server
