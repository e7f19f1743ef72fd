#pragma once
// A standby is a store that copies a running etcd. It applies only the entries of etcd's log, which a follower
// (etcd/follow) wraps in commands, until a command ends the standby.
//
// Invariants:
//   1. Each entry of etcd's log is applied once, in order: a command has no effect unless it continues at `index`.
//   2. The standby ends only while etcd is fenced, and only if no comparison has ever found a difference.
//   3. An abandoned standby never ends, and an ended one is never abandoned.
// Owned by the store. See docs/internals/formats/standby.md for the formats.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "etcd/store/apply_task.h"
#include "etcd/store/records/write_buffer.h"

namespace quorate::etcd::store {

struct StandbyState {
  enum class Phase : std::uint8_t { none = 0, following = 1, ended = 2, abandoned = 3 };

  Phase phase = Phase::none;    ///< none: the store was never a standby
  std::uint64_t learner = 0;    ///< the follower's member id in etcd; it also identifies the seed
  std::uint64_t index = 0;      ///< the last entry of etcd's log that was applied
  std::vector<Alarm> alarms{};  ///< etcd's alarms after that entry
  /// The entry that raised the learner's CORRUPT alarm, the fence. 0 if there is none, or if another alarm was raised
  /// or disarmed since: etcd 3.4 then accepts writes again.
  std::uint64_t fence_index = 0;
  bool is_verified = false;            ///< the revision equaled etcd's after `fence_index`
  std::uint64_t etcd_commit = 0;       ///< etcd's commit index at the last heartbeat
  std::int64_t heartbeat_ms = 0;       ///< Unix time of the follower's last heartbeat from etcd's leader; 0: never
  std::int64_t compared_revision = 0;  ///< the revision of the last comparison
  std::int64_t compared_ms = 0;        ///< Unix time of that comparison; 0: never
  std::string difference{};            ///< the first difference that a comparison has found
  /// Added to the term and to the log indexes that clients see, so that these continue after etcd's. Set by the end.
  std::uint64_t term_offset = 0;
  std::uint64_t index_offset = 0;
  std::string etcd_peer_urls{};  ///< comma-separated; set by the end

  /// True if the store refuses writes of clients.
  [[nodiscard]] bool is_active() const { return phase == Phase::following || phase == Phase::abandoned; }
  /// The number of entries that etcd has committed and the standby has not applied, as of the last heartbeat.
  [[nodiscard]] std::uint64_t lag() const { return etcd_commit > index ? etcd_commit - index : 0; }
};

/// The request of a CommandKind::standby.
struct StandbyCommand {
  enum class Action : std::uint8_t {
    apply = 1,      ///< goes from `previous` to `index`, and applies the store command in `payload`, if there is one
    alarms = 2,     ///< goes from `previous` to `index`, an entry that has changed etcd's alarms to `alarms`
    heartbeat = 3,  ///< etcd's leader has the commit index `index`
    compared = 4,   ///< the comparison at `revision` has found the difference in `payload`, or none
    verify = 5,     ///< etcd is at `revision` under the fence `index`; the store checks that it is too
    end = 6,        ///< ends the standby, if it is verified and at `index`; `payload` has etcd's peer URLs
    abandon = 7,    ///< the standby must never end
  };

  Action action = Action::apply;
  std::uint64_t learner = 0;
  std::uint64_t previous = 0;
  std::uint64_t index = 0;
  std::int64_t revision = 0;
  ByteView payload{};
  std::vector<Alarm> alarms{};
  RevokeRules revoke_rules = RevokeRules::etcd;
  std::uint64_t term_offset = 0;  ///< for `end`; see StandbyState
  std::uint64_t index_offset = 0;
};

[[nodiscard]] std::string encode_standby_state(const StandbyState& state);
[[nodiscard]] std::optional<StandbyState> decode_standby_state(ByteView bytes);
[[nodiscard]] std::string encode_standby_command(const StandbyCommand& command);
[[nodiscard]] std::optional<StandbyCommand> decode_standby_command(ByteView bytes);

class Standby {
 public:
  explicit Standby(WriteBuffer& write_buffer) : write_buffer_(write_buffer) {}
  void adopt(StandbyState state);
  [[nodiscard]] const StandbyState& state() const { return state_; }

  /// Called before any command is applied. Returns the reason to refuse it, or `none`. If the command wraps an entry of
  /// etcd's log, that entry's command takes its place in `task`.
  [[nodiscard]] Failure admit(ApplyTask& task);
  /// Called after any command. `revision` is the store's. Returns true if the command has ended the standby.
  [[nodiscard]] bool finish(const ApplyTask& task, std::int64_t revision);

 private:
  [[nodiscard]] bool is_allowed(const StandbyCommand& command) const;
  void change(const StandbyCommand& command, WallTime time, std::int64_t revision);

  WriteBuffer& write_buffer_;
  StandbyState state_;
  std::optional<StandbyCommand> admitted_;  ///< the command in progress; it points into the task's bytes
};

}  // namespace quorate::etcd::store
