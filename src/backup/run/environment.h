#pragma once
// The process of a command that takes backups: clocks, connections, threads and output.
//
// Blocking. It is called from one thread, and outlives everything that it returns.

#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "backup/retention.h"
#include "backup/run/log_job.h"
#include "base/time.h"

namespace quorate::backup {

struct KnownService {
  std::string name{};
  /// The service whose Source checks the rights to it, and takes its reports. A key space has none of its own.
  std::string source{};
  Archiver::VersionIn version_in = nullptr;

  [[nodiscard]] bool is_key_space() const { return source != name; }
};

struct BackupSettings {
  std::vector<KnownService> known_services{};  ///< in the order of a backup
  std::vector<std::string> services{};         ///< empty: all
  std::vector<std::string> endpoints{};
  std::string repository{};
  /// How many backups are kept, and for how long. If it is not set, nothing is deleted.
  std::optional<Retention> retention{};
  std::chrono::milliseconds interval{};
  std::chrono::milliseconds snapshot_interval{};
  std::chrono::milliseconds max_age{};
  std::chrono::milliseconds wait{};
  bool is_continuous = false;
  bool is_full = false;
  bool lacks_quorum = false;

  [[nodiscard]] std::int64_t period_ms() const { return retention ? retention->period_ms : 0; }
};

struct Discovery {
  std::vector<std::string> members{};  ///< the endpoints that they advertise
  std::set<std::string> services{};
};

/// Runs a LogJob's rounds in the background, with the members of the latest discovery. The destructor waits for a last
/// round, so that this log overlaps that of the next backup.
class RunningLog {
 public:
  virtual ~RunningLog() = default;
  /// Call it once the backup has its manifest.
  virtual void set_restorable() = 0;
  /// A paused log skips its rounds, except the last one.
  virtual void set_paused(bool is_paused) = 0;
  [[nodiscard]] virtual LogState state() const = 0;
};

class Environment {
 public:
  virtual ~Environment() = default;

  [[nodiscard]] virtual Instant now() const = 0;
  /// The local Unix time, which may be wrong.
  [[nodiscard]] virtual std::int64_t wall_ms() const = 0;
  virtual void sleep(Duration time) = 0;
  [[nodiscard]] virtual bool is_interrupted() const = 0;
  [[nodiscard]] virtual std::uint32_t random() = 0;

  [[nodiscard]] virtual Result<Discovery> discover(const std::vector<std::string>& endpoints) = 0;
  /// The members of the last discover() that succeeded. Valid until the next one.
  [[nodiscard]] virtual Members& members() = 0;
  /// `part.time_ms` is the cluster's time now.
  [[nodiscard]] virtual Result<Part> save_key_space(const Part& part, const Part* parent) = 0;
  [[nodiscard]] virtual std::unique_ptr<RunningLog> start_log(const Part& part, LogPoint after) = 0;

  virtual void print(const std::string& line) = 0;
  virtual void print_saved(const Part& part) = 0;
  virtual void warn(const std::string& line) = 0;
};

}  // namespace quorate::backup
