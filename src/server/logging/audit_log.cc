#include "server/logging/audit_log.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <spdlog/sinks/sink.h>

#include "server/logging/event_log.h"

namespace quorate::server {
namespace {

/// Lines other than effects get at most 1/kMinorShare of the queue and of the main file.
constexpr std::size_t kMinorShare = 10;

/// Begins like a line of the server log, with which it may share an output.
std::string audit_line(std::string_view level, std::string_view message, const json::Object& record) {
  const std::string time = log_timestamp(std::chrono::system_clock::now());
  return json::Object().text("level", level).text("ts", time).text("msg", message).add_all(record).done();
}

}  // namespace

AuditLog::AuditLog(AuditOutputs outputs, AuditLimits limits)
    : outputs_(std::move(outputs)), limits_(limits), allowance_bytes_(outputs_.file_bytes / kMinorShare) {
  for (const LogSinks& sinks : {outputs_.main, outputs_.overflow}) {
    for (const auto& output : sinks) {
      output->set_pattern("%v");
    }
  }
}

AuditLog::~AuditLog() {
  drain();
  tick();
  drain();
}

void AuditLog::write(service::AuditKind kind, const json::Object& record) {
  const bool is_effect = kind == service::AuditKind::effect;
  if (!is_effect && rate_limited_bytes_[kind] >= limits_.rate_limited_bytes_per_second) {
    ++dropped_[rate_limited];
    return;
  }
  std::string line = audit_line("info", "audit", record);
  if (!has_room(line.size(), is_effect)) {
    ++dropped_[is_effect ? queue_full : rate_limited];
    return;
  }
  rate_limited_bytes_[kind] += line.size();
  line.shrink_to_fit();
  ++queued_lines_;
  queued_bytes_ += line.size();
  worker().add([this, text = std::move(line), is_effect] {
    if (!write_to_outputs(text, is_effect)) {
      ++dropped_[write_failed];
    }
    --queued_lines_;
    queued_bytes_ -= text.size();
  });
}

void AuditLog::tick() {
  rate_limited_bytes_.clear();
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

bool AuditLog::has_room(std::size_t line_bytes, bool is_effect) const {
  const std::size_t divisor = is_effect ? 1 : kMinorShare;
  return queued_lines_ < limits_.queued_lines / divisor && queued_bytes_ + line_bytes <= limits_.queued_bytes / divisor;
}

posix::WorkerThread& AuditLog::worker() {
  if (!worker_) {
    worker_.emplace("audit-log");
  }
  return *worker_;
}

const LogSinks& AuditLog::choose_outputs(std::size_t line_bytes, bool is_effect) {
  if (is_effect) {
    allowance_bytes_ = std::min(allowance_bytes_ + line_bytes / kMinorShare, outputs_.file_bytes / kMinorShare);
  } else if (line_bytes <= allowance_bytes_) {
    allowance_bytes_ -= line_bytes;
  } else if (!outputs_.overflow.empty()) {
    return outputs_.overflow;
  }
  return outputs_.main;
}

bool AuditLog::write_to_outputs(std::string_view line, bool is_effect) {
  const spdlog::details::log_msg message("audit", spdlog::level::info, {line.data(), line.size()});
  bool is_written = true;
  for (const auto& output : choose_outputs(line.size(), is_effect)) {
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
    const bool may_miss_effects = reason != rate_limited;
    if (count > 0 && write_to_outputs(audit_line("warn", "audit records were dropped", record), may_miss_effects)) {
      reported_[reason] += count;
    }
  }
  is_report_queued_ = false;
}

}  // namespace quorate::server
