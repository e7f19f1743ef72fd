#include "server/logging/audit_log.h"

#include <chrono>
#include <utility>

#include <spdlog/sinks/sink.h>

#include "server/logging/event_log.h"

namespace quorate::server {
namespace {

/// Begins like a line of the server log, with which it may share an output.
std::string audit_line(std::string_view level, std::string_view message, const json::Object& record) {
  const std::string time = log_timestamp(std::chrono::system_clock::now());
  return json::Object().text("level", level).text("ts", time).text("msg", message).add_all(record).done();
}

}  // namespace

AuditLog::AuditLog(LogSinks outputs, AuditLimits limits) : outputs_(std::move(outputs)), limits_(limits) {
  for (const auto& output : outputs_) {
    output->set_pattern("%v");
  }
}

AuditLog::~AuditLog() {
  drain();
  tick();
  drain();
}

void AuditLog::write(const json::Object& record) { enqueue(audit_line("info", "audit", record)); }

void AuditLog::write_rate_limited(const json::Object& record) {
  if (rate_limited_bytes_ >= limits_.rate_limited_bytes_per_second) {
    ++dropped_[rate_limited];
    return;
  }
  std::string line = audit_line("info", "audit", record);
  rate_limited_bytes_ += line.size();
  enqueue(std::move(line));
}

void AuditLog::tick() {
  rate_limited_bytes_ = 0;
  // At most one report waits for an output that hangs.
  if (dropped_ != reported_ && !is_report_queued_.exchange(true)) {
    worker().add([this] { report_drops(); });
  }
}

void AuditLog::drain() {
  if (worker_) {
    worker_->drain();
  }
}

void AuditLog::enqueue(std::string line) {
  if (queued_lines_ >= limits_.queued_lines || queued_bytes_ + line.size() > limits_.queued_bytes) {
    ++dropped_[queue_full];
    return;
  }
  line.shrink_to_fit();
  ++queued_lines_;
  queued_bytes_ += line.size();
  worker().add([this, text = std::move(line)] {
    if (!write_to_outputs(text)) {
      ++dropped_[write_failed];
    }
    --queued_lines_;
    queued_bytes_ -= text.size();
  });
}

posix::WorkerThread& AuditLog::worker() {
  if (!worker_) {
    worker_.emplace("audit-log");
  }
  return *worker_;
}

bool AuditLog::write_to_outputs(std::string_view line) {
  const spdlog::details::log_msg message("audit", spdlog::level::info, {line.data(), line.size()});
  bool is_written = true;
  for (const auto& output : outputs_) {
    try {
      output->log(message);
      output->flush();
    } catch (const spdlog::spdlog_ex&) {
      is_written = false;
    }
  }
  return is_written;
}

void AuditLog::report_drops() {
  for (std::size_t reason = 0; reason < kDropReasons.size(); ++reason) {
    const std::uint64_t count = dropped_[reason] - reported_[reason];
    const json::Object record = json::Object().text("reason", kDropReasons[reason]).number("dropped", count);
    if (count > 0 && write_to_outputs(audit_line("warn", "audit records were dropped", record))) {
      reported_[reason] += count;
    }
  }
  is_report_queued_ = false;
}

}  // namespace quorate::server
