#pragma once
// `quorate backup run`: decides when to take a backup, when to prune, what to report, and when to exit.
//
// Invariants:
//   1. Each task has its own schedule, and does not need another one to succeed. So a full repository is pruned.
//   2. A failure is reported to the members until its task succeeds.
//   3. The current backup is replaced only by a complete one.
//   4. It exits only if it has never worked, or if it is refused. A restart then reads the secrets again.
// Blocking. Owned by the command's main thread.

#include <memory>
#include <optional>

#include "backup/run/backup.h"
#include "backup/run/steady_time.h"

namespace quorate::backup {

class Runner {
 public:
  Runner(Environment& env, ObjectStore& store, const BackupSettings& settings)
      : env_(env), settings_(settings), cluster_(env, store, settings) {}

  /// Does the tasks that are due. Call it several times a second. An error is the reason to exit.
  [[nodiscard]] Status step();

 private:
  /// A pause that grows with each attempt.
  struct Backoff {
    Instant until = Instant::min();
    Duration pause{};

    void extend(Instant now, Duration longest);
  };

  void contact_members();
  [[nodiscard]] bool awaits_accepting_member() const;
  [[nodiscard]] Status log_status() const;
  void check_presence();
  [[nodiscard]] bool can_continue() const;
  [[nodiscard]] bool is_backup_due() const;
  void renew_backup();
  [[nodiscard]] Status replace_current();
  [[nodiscard]] bool is_upkeep_due() const;
  /// True if it has deleted a backup.
  bool keep_up();
  void make_room();
  void note(health::BackupTask task, const Status& status);
  [[nodiscard]] Status find_refusal() const;
  [[nodiscard]] Status reason_to_exit();

  Environment& env_;
  const BackupSettings& settings_;
  SourceCluster cluster_;
  const Instant started_ = env_.now();
  SteadyTime steady_time_{std::chrono::milliseconds(settings_.period_ms())};

  std::unique_ptr<Backup> current_;  ///< null until the first backup is taken or resumed
  Status intact_;                    ///< fails once `current_` is found damaged or deleted
  Status contact_;                   ///< the result of the last SourceCluster::refresh()
  Access access_;
  /// The number of refusals at the time when a member last accepted a call.
  std::size_t known_refusals_ = 0;
  Failures failures_;
  std::optional<Instant> refused_since_;

  Instant next_contact_ = started_;
  Instant next_presence_check_ = started_;
  Instant next_upkeep_ = started_;
  Instant next_report_ = started_;
  Backoff backup_backoff_;
  Backoff upkeep_backoff_;  ///< applies while the repository is full, or retention fails
};

}  // namespace quorate::backup
