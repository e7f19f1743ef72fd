#pragma once
// One backup of a running cluster. A continuous one archives its logs for as long as this object exists.
//
// Call take() or resume() once, right after SourceCluster::refresh(). Blocking.

#include <memory>
#include <string>
#include <vector>

#include "backup/run/source_cluster.h"

namespace quorate::backup {

class Backup {
 public:
  explicit Backup(SourceCluster& cluster) : cluster_(cluster) {}

  /// Leaves nothing behind if it fails. `previous` is the backup that this process took before, or null.
  [[nodiscard]] Status take(const Catalog& catalog, const Backup* previous);
  /// Continues the logs of the last continuous backup, so that a restart leaves no gap. False if that is impossible.
  [[nodiscard]] bool resume(Catalog catalog);

  [[nodiscard]] const std::string& id() const { return id_; }
  [[nodiscard]] Duration age() const { return cluster_.env.now() - began_; }
  /// True if the cluster's clock has jumped since the backup began. Times in its log may then be ambiguous.
  [[nodiscard]] bool has_clock_jumped() const;
  /// The worst state of its logs.
  [[nodiscard]] LogState log_state() const;
  [[nodiscard]] bool is_archiving() const { return !logs_.empty() && log_state().last_round; }
  /// Fails if the folder of its logs was emptied. It takes one request, however long the logs are.
  [[nodiscard]] Status check_log_marker();
  void set_logs_paused(bool is_paused);
  void stop_logs() { logs_.clear(); }

 private:
  [[nodiscard]] Part new_part(const KnownService& service) const;
  [[nodiscard]] std::int64_t promised_from_ms(const Catalog& catalog, const Backup* previous, const Part& part) const;
  [[nodiscard]] Status save_parts(const Catalog& catalog, const Backup* previous);
  [[nodiscard]] Result<Part> save_group(const KnownService& service);
  [[nodiscard]] Result<Part> save_key_space(const Catalog& catalog, const KnownService& service);
  void report_restorable();

  SourceCluster& cluster_;
  std::string id_;
  Instant began_ = cluster_.env.now();
  std::int64_t began_ms_ = cluster_.time_ms();
  bool has_log_marker_ = false;
  std::vector<Part> parts_;
  std::vector<std::unique_ptr<RunningLog>> logs_;
};

}  // namespace quorate::backup
