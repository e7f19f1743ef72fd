#pragma once
// Writes the audit records of all products as JSON lines (docs/internals/design/security.md#the-audit-log).
//
// Invariants:
//   1. The caller never waits for the output. Lines are written in order, by a thread that starts with the first one.
//   2. Every record is either written or counted as dropped. The log level has no effect, and repeats are kept.
//   3. Only effects displace effects. Other records are rate-limited, and get a small share of the queue and the file.
// Owned by the daemon; called on the loop.

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "codec/json.h"
#include "env/posix/worker_thread.h"
#include "server/logging/log_outputs.h"
#include "service/audit/audit.h"

namespace quorate::server {

struct AuditLimits {
  std::size_t queued_lines = 65'536;
  std::size_t queued_bytes = 16U << 20;
  std::size_t rate_limited_bytes_per_second = 64U << 10;  ///< for each service::AuditKind but `effect`
};

class AuditLog {
 public:
  enum DropReason : std::uint8_t { queue_full, write_failed, rate_limited };
  static constexpr std::array<std::string_view, 3> kDropReasons = {"queue_full", "write_failed", "rate_limited"};

  explicit AuditLog(AuditOutputs outputs, AuditLimits limits = {});
  /// Waits until the queued lines are written.
  ~AuditLog();
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  void write(service::AuditKind kind, const json::Object& record);
  /// For the products. It must not outlive this object.
  [[nodiscard]] service::AuditSink sink() { return std::bind_front(&AuditLog::write, this); }
  /// Call it once a second. Renews the rate limits, and reports new drops in a line.
  void tick();
  /// Waits until the queue is empty.
  void drain();

  /// `reason` is an index of kDropReasons.
  [[nodiscard]] std::uint64_t dropped(std::size_t reason) const { return dropped_[reason]; }

 private:
  [[nodiscard]] bool has_room(std::size_t line_bytes, bool is_effect) const;
  [[nodiscard]] posix::WorkerThread& worker();
  // These three run on the worker.
  [[nodiscard]] const LogSinks& choose_outputs(std::size_t line_bytes, bool is_effect);
  [[nodiscard]] bool write_to_outputs(std::string_view line, bool is_effect);
  void report_drops();

  using Counts = std::array<std::atomic<std::uint64_t>, kDropReasons.size()>;

  const AuditOutputs outputs_;
  const AuditLimits limits_;
  std::map<service::AuditKind, std::size_t> rate_limited_bytes_;  ///< since the last tick()
  /// The bytes that lines other than effects may still add to the main file. Effects replenish it; time does not.
  std::uint64_t allowance_bytes_;
  std::atomic<std::size_t> queued_lines_{0};
  std::atomic<std::size_t> queued_bytes_{0};
  Counts dropped_{};
  Counts reported_{};
  std::atomic<bool> is_report_queued_{false};
  std::optional<posix::WorkerThread> worker_;  ///< last, because its jobs use the other members
};

}  // namespace quorate::server
