#pragma once
// Writes the audit records of all products as JSON lines (docs/internals/decisions/audit-log.md).
//
// Invariants:
//   1. The caller never waits for the output. Lines are written in order, by a thread that starts with the first one.
//   2. Every record is either written or counted as dropped. The log level has no effect, and repeats are kept.
// Owned by the daemon; called on the loop.

#include <array>
#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "codec/json.h"
#include "env/posix/worker_thread.h"
#include "server/logging/log_outputs.h"

namespace quorate::server {

struct AuditLimits {
  std::size_t queued_lines = 65'536;
  std::size_t queued_bytes = 16U << 20;
  std::size_t rate_limited_bytes_per_second = 64U << 10;
};

class AuditLog {
 public:
  enum DropReason : std::uint8_t { queue_full, write_failed, rate_limited };
  static constexpr std::array<std::string_view, 3> kDropReasons = {"queue_full", "write_failed", "rate_limited"};

  explicit AuditLog(LogSinks outputs, AuditLimits limits = {});
  /// Waits until the queued lines are written.
  ~AuditLog();
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  void write(const json::Object& record);
  /// For a call without effect. The rate limit ensures that a client without permissions can
  /// neither fill the queue nor rotate the other records away quickly.
  void write_rate_limited(const json::Object& record);
  /// Call it once a second. Renews the rate limit, and reports new drops in a line.
  void tick();
  /// Waits until the queue is empty.
  void drain();

  /// `reason` is an index of kDropReasons.
  [[nodiscard]] std::uint64_t dropped(std::size_t reason) const { return dropped_[reason]; }

 private:
  void enqueue(std::string line);
  [[nodiscard]] posix::WorkerThread& worker();
  // These two run on the worker.
  [[nodiscard]] bool write_to_outputs(std::string_view line);
  void report_drops();

  using Counts = std::array<std::atomic<std::uint64_t>, kDropReasons.size()>;

  const LogSinks outputs_;
  const AuditLimits limits_;
  std::size_t rate_limited_bytes_ = 0;  ///< since the last tick()
  std::atomic<std::size_t> queued_lines_{0};
  std::atomic<std::size_t> queued_bytes_{0};
  Counts dropped_{};
  Counts reported_{};
  std::atomic<bool> is_report_queued_{false};
  std::optional<posix::WorkerThread> worker_;  ///< last, because its jobs use the other members
};

}  // namespace quorate::server
