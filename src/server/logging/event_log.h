#pragma once
// The node's log, for operators and programs: one line for each event. On a terminal it is `key=value`, otherwise JSON
// in etcd's form (level, ts, caller, msg, then the fields), or that of zap's console encoder.
//
// The same message with the same fields is written at most once a minute; the next line says how many were suppressed.
// Not thread-safe: only for the loop.

#include <initializer_list>
#include <memory>
#include <source_location>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "node/node_context.h"
#include "server/logging/log_outputs.h"

namespace quorate::server {

enum class Level : std::uint8_t { debug, info, warn, error, fatal };

using Field = std::pair<std::string_view, std::string>;

class EventLog {
 public:
  /// Lines below `level` are left out. No line has the level "panic".
  EventLog(LogFormat format, std::string_view level, LogSinks outputs);
  ~EventLog();
  EventLog(const EventLog&) = delete;
  EventLog& operator=(const EventLog&) = delete;

  /// As write(), for fields that are not the same in each call.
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

  /// Writes a notice of the node's pure parts.
  void log_notice(const node::Notice& notice) {
    using node::Severity;
    const Severity severity = notice.severity;
    write_line(severity == Severity::error     ? Level::error
               : severity == Severity::warning ? Level::warn
                                               : Level::info,
               notice.message, notice.fields, notice.where);
  }

 private:
  struct Lines;
  std::unique_ptr<Lines> lines_;
};

}  // namespace quorate::server
