#pragma once
// The switch from etcd to its standby (docs/internals/decisions/following-etcd.md):
//
//   1. Compare, then raise the fence: etcd refuses all changes of keys and leases from that entry on.
//   2. Wait until the standby has applied the fence, and has etcd's revision.
//   3. Wait until the operator has stopped all members of etcd.
//   4. End the standby.
//
// Invariant: the standby ends only while the fence is up, as far as the follower has seen. A new object continues a
// switch that was interrupted at any point. Pure; the applier must be running.

#include <cstdint>
#include <string>

#include "etcd/follow/interfaces.h"
#include "etcd/follow/state_file.h"

namespace quorate::etcd::follow {

class TakeOver {
 public:
  enum class Step : std::uint8_t { compare, fence, verify, await_stop, end, done };

  /// With `assumes_stopped`, a member of etcd counts as stopped even if its host does not respond.
  TakeOver(Etcd& etcd, StandbyCluster& standby, EtcdLog& log, env::FileSystem& files, bool assumes_stopped)
      : etcd_(etcd), standby_(standby), log_(log), files_(files), assumes_stopped_(assumes_stopped) {}

  /// Tries the current step once. After a temporary failure, call it again. Any other failure aborts the switch.
  [[nodiscard]] Status advance();
  [[nodiscard]] Step step() const { return step_; }
  /// Says what the current step does, and what can still be undone.
  [[nodiscard]] std::string describe() const;

 private:
  [[nodiscard]] Status compare_first(const StandbyStatus& status);
  [[nodiscard]] Status verify();
  [[nodiscard]] Status await_stop();
  [[nodiscard]] Status end();
  [[nodiscard]] Status save_members();
  /// Fails temporarily if that is unknown.
  [[nodiscard]] Result<bool> is_etcd_stopped();

  Etcd& etcd_;
  StandbyCluster& standby_;
  EtcdLog& log_;
  env::FileSystem& files_;
  const bool assumes_stopped_;
  Step step_ = Step::compare;
  FollowerState state_;
};

}  // namespace quorate::etcd::follow
