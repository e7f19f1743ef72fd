#pragma once
// The switch from etcd to its standby (docs/internals/design/backups.md#migrating-from-a-running-etcd):
//
//   1. Compare and check (readiness.h). Then raise the alarm: etcd refuses all changes of keys and leases.
//   2. Wait until the standby has applied the alarm, and has etcd's revision.
//   3. Take etcd's quorum away (quorum_fence.h).
//   4. Without step 3, or with shared addresses: wait until the operator has stopped etcd, and nothing restarts it.
//   5. End the standby, and write through each of its client URLs.
//
// Invariant: the standby ends only while the alarm is up, and etcd has no leader or is stopped. A new object continues
// a switch that was interrupted at any point. Pure; the applier must be running.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "etcd/follow/interfaces.h"
#include "etcd/follow/state_file.h"

namespace quorate::etcd::follow {

struct SwitchOptions {
  bool removes_quorum = true;
  bool assumes_stopped = false;            ///< a member of etcd counts as stopped even if its host does not respond
  std::uint32_t restart_wait_seconds = 6;  ///< how long etcd must stay stopped
  std::vector<std::string> accepted{};     ///< names of findings
};

class TakeOver {
 public:
  enum class Step : std::uint8_t { compare, fence, verify, remove_quorum, await_stop, end, confirm, done };

  TakeOver(Etcd& etcd, StandbyCluster& standby, EtcdLog& log, env::FileSystem& files, std::function<Instant()> now,
           SwitchOptions options)
      : etcd_(etcd), standby_(standby), log_(log), files_(files), now_(std::move(now)), options_(std::move(options)) {}

  /// Tries the current step once. After a temporary failure, call it again. Any other failure aborts the switch.
  [[nodiscard]] Status advance();
  [[nodiscard]] Step step() const { return step_; }
  /// Says what the current step does, and what can still be undone.
  [[nodiscard]] std::string describe() const;

 private:
  [[nodiscard]] Status compare_first();
  [[nodiscard]] Status resume(const StandbyStatus& status);
  [[nodiscard]] Status verify();
  [[nodiscard]] Status take_quorum(const StandbyStatus& status);
  [[nodiscard]] Status await_stop();
  [[nodiscard]] Status await_addresses();
  [[nodiscard]] Status end();
  [[nodiscard]] Status confirm();
  /// Returns `error`, unless waiting cannot help because the learner has left etcd.
  [[nodiscard]] Status explain_lag(const Error& error);
  /// Adds etcd's members and term to the state, and saves it if it has changed.
  [[nodiscard]] Result<EtcdStatus> record_etcd(bool shares_addresses);
  [[nodiscard]] bool needs_stop() const { return !options_.removes_quorum || state_.shares_addresses; }
  /// Fails temporarily if that is unknown.
  [[nodiscard]] Result<bool> is_etcd_stopped();

  Etcd& etcd_;
  StandbyCluster& standby_;
  EtcdLog& log_;
  env::FileSystem& files_;
  const std::function<Instant()> now_;
  const SwitchOptions options_;
  Step step_ = Step::compare;
  FollowerState state_;
  bool has_removed_quorum_ = false;
  /// All probes since this time have found etcd stopped.
  std::optional<Instant> stopped_at_;
  std::optional<Instant> ended_at_;
};

}  // namespace quorate::etcd::follow
