#pragma once
// One group of a user's state machine on one member. The runtime and the simulator run it on a node::Node:
//
//   auto service = GroupService::make(node.group_context_of(spec), config, {files, entropy, workers, on_changed});
//   node.start_following_group(owner, spec, *service);   the replica votes, logs and takes snapshots from now on
//   service->open_state_machine(type, done);             at any later time, or never
//
// Invariants:
//   1. Each call gets exactly one result, at the latest in shut_down(). The callback runs on the loop or on the apply
//      worker, possibly inside the call.
//   2. `not_done`, `refused` and `stopped` mean that this call's command is not in any log, and never will be.
//   3. Without a running state machine the replica applies nothing, and transfers its leadership to a member that has
//      one.
// All functions are called on the loop. Destroy it after its replica, and after its workers have stopped (workers.h).

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/entropy.h"
#include "env/files.h"
#include "library/service/group_config.h"
#include "library/service/workers.h"
#include "quorate/group.h"
#include "service/replicated_service.h"

namespace quorate::library {

using v1::detail::ReadKind;

template <class T>
using Done = std::move_only_function<void(v1::Result<T>)>;

using Timeout = std::optional<Duration>;

/// Reaches the members of the cluster that do not host a group, so that its leader can ask them for their versions.
class VersionSurvey {
 public:
  virtual ~VersionSurvey() = default;
  /// All members of the cluster; empty while this member's list may be outdated.
  [[nodiscard]] virtual std::vector<NodeId> cluster_members() const = 0;
  /// If `member` responds, GroupService::on_member_version() is called later.
  virtual void ask_for_version(GroupId group, NodeId member) = 0;
};

/// Keeps a replica from giving a quorum to a timeline that may have been replaced.
struct TimelineFence {
  /// While it returns false, the replica is fenced: it neither votes, nor acknowledges, nor proposes commands.
  std::function<bool()> is_confirmed = [] { return true; };
  /// These two implement requires_fence() and on_fence_required() of group::FileStateMachine.
  std::function<bool(NodeId)> is_required_of = [](NodeId) { return false; };
  std::function<void()> on_required = [] {};
};

/// The dependencies of a GroupService. The referenced objects must outlive the service.
struct GroupEnvironment {
  env::FileSystem& files;  ///< its blocking calls may be made on any worker thread, but never on the loop
  env::Entropy& entropy;
  Workers& workers;
  VersionSurvey& versions;
  /// Called on the loop when the leader, the members or StateMachineStatus::stopped may have changed. May be empty.
  std::function<void()> on_changed{};
  TimelineFence fence{};
  /// Called on the loop if the state cannot be read for another member.
  std::function<void(const std::string& reason)> on_snapshot_failure = [](const std::string&) {};
};

struct StateMachineStatus {
  bool is_open = false;                  ///< open_state_machine() has succeeded
  std::uint64_t applied = 0;             ///< the v1::Step::index of the last applied command
  std::uint32_t version = 1;             ///< the state machine version in effect (v1::Step::version)
  std::optional<v1::Error> stopped{};    ///< why the state machine has stopped
  ErrorCode stop_cause = ErrorCode::io;  ///< more precise than the public code in `stopped`
  std::uint64_t saves = 0;               ///< state machine saves (commits, if on disk) since the node started
  /// The size of the last saved state, or of an on-disk state machine's files at their last commit.
  std::uint64_t saved_bytes = 0;
  std::uint32_t pending_loads = 0;  ///< received snapshots that the state machine has yet to load
  LogIndex finished{};              ///< the state machine has completed the log up to here
};

/// A read that reads nothing. `done` may run on any worker.
class Barrier final : public v1::detail::Query {
 public:
  explicit Barrier(Done<void> done) : done_(std::move(done)) {}
  void run(const void* /*state_machine*/) override { done_({}); }
  void fail(v1::Error error) override { done_(std::move(error)); }

 private:
  Done<void> done_;
};

class GroupService : public service::ReplicatedService {
 public:
  [[nodiscard]] static std::unique_ptr<GroupService> make(const service::GroupContext& context, GroupConfig config,
                                                          GroupEnvironment environment);

  /// Creates the state machine and loads its saved state, on the apply worker. Until then the calls below fail with
  /// `stopped`.
  virtual void open_state_machine(v1::detail::StateMachineType type, Done<void> done) = 0;

  // ---- the calls of v1::Group, with its errors. submit() checks the size, and calls the state machine's `check`.
  /// `after` is the result of SessionOrder::begin(). Without a `timeout`, GroupConfig::timeout applies.
  virtual void submit(std::string_view command, std::optional<v1::Once> once, std::uint64_t after,
                      Done<std::string> done, Timeout timeout = {}) = 0;
  virtual void query(std::unique_ptr<v1::detail::Query> query, ReadKind kind, Timeout timeout = {}) = 0;
  virtual void open_session(Done<std::uint64_t> done, Timeout timeout = {}) = 0;
  virtual void close_session(std::uint64_t session, Done<void> done, Timeout timeout = {}) = 0;
  virtual void transfer_leadership(NodeId to, Done<void> done, Timeout timeout = {}) = 0;
  /// Writes a backup to `file`, a path in the real file system. See restore_group() in library/state/backup.h.
  virtual void backup(v1::Path file, Done<std::uint64_t> done) = 0;
  virtual void save(Done<std::uint64_t> done) = 0;

  // ---- upgrades, on the leader
  /// `version` is the highest that `member` allows for this group; 0 if it has not opened the group.
  virtual void on_member_version(NodeId member, std::uint32_t version) = 0;
  /// The members that keep the group from the version that this member allows, as of the last poll.
  [[nodiscard]] virtual std::vector<NodeId> members_blocking_version() const = 0;

  // ---- moves, on the leader
  virtual void reconfigure(consensus::Membership target) = 0;
  /// Performs a ReadIndex.
  virtual void confirm(Instant deadline, service::ResponseCallback to) = 0;

  // ---- recovery
  /// Ends this timeline: fails the pending calls, and applies no more entries. The replica must be fenced, and no call
  /// may follow.
  virtual void seal() = 0;
  /// After seal(): queues the next entries of the log for the state machine, even uncommitted ones. Returns the last
  /// index once all are queued. Until then, call it again after each GroupEnvironment::on_changed.
  [[nodiscard]] virtual std::optional<LogIndex> replay_log() = 0;
  /// After replay_log(): writes the state as the first state of `successor`. `done` runs on the loop.
  virtual void seed(GroupId successor, Done<std::uint64_t> done) = 0;
  /// After replay_log(): like backup(), but without asking a leader.
  virtual void backup_copy(v1::Path file, Done<std::uint64_t> done) = 0;
  /// After seed(): destroys the state machine before the successor's is created. It can be opened again.
  virtual void close_state_machine() = 0;

  // ---- leaving this member, in two steps
  /// Like shut_down(), but the calls fail with `reason`.
  virtual void stop_serving(const v1::Error& reason) = 0;
  /// Destroys the state machine and deletes the group's files. Call it after the replica was removed. `done` runs on
  /// the loop after all other jobs of this service, which may then be destroyed while its workers go on.
  virtual void erase(std::function<void()> done) = 0;
  /// See service::ServiceConfig::first_sequence.
  [[nodiscard]] virtual std::uint64_t last_sequence() const = 0;

  [[nodiscard]] virtual StateMachineStatus status() const = 0;
  /// The leader to report to the user; see leader_announcer.h.
  [[nodiscard]] virtual NodeId announced_leader() const = 0;
};

}  // namespace quorate::library
