#pragma once
// A cluster member embedded in your program. This header includes all the other headers except simulate.h.

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "quorate/group.h"
#include "quorate/options.h"
#include "quorate/pending.h"
#include "quorate/result.h"
#include "quorate/state_machine.h"
#include "quorate/status.h"

namespace quorate::v1 {

/// The result of Node::close. Unlike other results, it may be ignored without a compiler warning.
struct CloseResult : Result<void> {};

/// A cluster member. A node runs its own threads, and all of its groups share one log and one port. A process can host
/// multiple nodes. All functions are thread-safe. A child of `fork` keeps none of the node's descriptors or locks. It
/// may destroy its copy of the node, but must not use it.
class Node {
 public:
  /// Recovers the node's state from the data directory and starts listening for peers, without waiting for them to
  /// connect. If the directory is empty, the node first makes one attempt to ask its peers whether this member has run
  /// before. With Options::join, the call blocks until the member has been added.
  /// Errors: `refused` if an option is invalid, or if the directory has been lost or belongs to another member; `io`;
  /// `not_done` if joining timed out.
  static Result<Node> open(const Options& options);

  /// Initializes the empty data directory of a member of a **new** cluster from Group::backup files, one per group.
  /// Call it with the same files on every initial member, then call `open`. Errors: `refused`, `io`.
  static Result<void> restore(const Options& options, const std::map<GroupNumber, Path>& backups);

  /// Like `restore`, but the groups begin with the files of existing databases, one directory per group. Each is copied
  /// into the directory of an on-disk state machine, whose `committed` must return 0 for it. The files must be the same
  /// on every initial member, and no program may write them during the call. Errors: `refused`, `io`.
  static Result<void> import_files(const Options& options, const std::map<GroupNumber, Path>& directories);

  /// Makes a closed member the only member of its cluster, after a majority was lost permanently. Then call `open`.
  /// The member keeps every command in its directory, including unacknowledged ones. Commands that only the other
  /// members had are lost, and groups that were placed only on them are deleted. A group of which this member has an
  /// incomplete copy serves nothing until `recover_group`. Options::on_log names both kinds.
  /// A former member that returns stops as soon as it reaches this one. The call blocks, and can be repeated.
  /// Errors: `refused` if the directory is empty or another member responds; `io` if it is in use or damaged.
  static Result<void> recover(const Options& options);
  /// Describes what `recover` would keep and lose, with one line for each group. Changes no data: it recovers a
  /// temporary copy inside the directory, and needs the disk space for that. Blocks. Errors: those of `recover`.
  static Result<std::string> plan_cluster_recovery(const Options& options);

  /// After the move, `other` may only be closed, assigned to or destroyed.
  Node(Node&& other) noexcept;
  Node& operator=(Node&& other) noexcept;
  /// Closes the node. If `close` has already timed out, it does not wait again.
  ~Node();

  /// Starts this member's replica of a group with a state machine of class `M`, and blocks until its snapshot is
  /// loaded. A group that is new to this member cannot start until a majority is available. In that case, this call
  /// returns immediately, calls on the group wait for it to start, and GroupStatus::stopped reports any state machine
  /// error.
  /// A member must open all groups that it hosts every time it starts. If the group is placed elsewhere or deleted, its
  /// calls fail with `stopped`, and the state machine is created when the group moves here. The constructor of `M`
  /// receives copies of `arguments`, preceded by the directory if `M` is an on-disk state machine. Do not call this
  /// function from a state machine or a callback. Errors: `refused` if the group is already open or uses a
  /// different kind of state machine, `stopped`, `io`.
  template <class M, class... Arguments>
  Result<Group<M>> group(GroupNumber number, Arguments... arguments) {
    auto opened = open_group(number, detail::state_machine_type<M>(std::move(arguments)...));
    if (!opened) return opened.error();
    return Group<M>(std::move(*opened));
  }

  /// Creates the group on these members, or moves it to them while it keeps serving. A new voter takes over only after
  /// it has opened the group and its state machine has caught up. The call completes then, and the other members delete
  /// their files of the group. Without this call, all members host a group. A deleted group is created again, empty.
  /// A long move continues after the call has timed out. Repeat the call to wait for it.
  /// Errors: `refused` if a name is unknown or the group awaits `recover_group`, `not_done`, `unknown`, `stopped`.
  Pending<void> place_group(GroupNumber number, Placement placement) const;
  /// Asks the hosts of the group how far they are. Errors: `refused` if there is no such group, `not_done`, `stopped`.
  [[nodiscard]] Pending<MoveProgress> move_progress(GroupNumber number) const;
  /// Places a moving group on the members that it had before the move, and waits like `place_group`.
  /// Errors: `refused` if the group is not moving, `not_done`, `unknown`, `stopped`.
  Pending<void> cancel_move(GroupNumber number) const;

  /// Plans the recovery of a group that has lost its majority permanently. Changes nothing.
  /// Errors: `refused` if a majority responds or no reachable member has a copy, `not_done`, `stopped`.
  [[nodiscard]] Pending<RecoveryPlan> plan_recovery(GroupNumber number) const;
  /// Starts a new timeline of the group, with RecoveryPlan::source as its only host. **Acknowledged commands may be
  /// lost.** The other groups keep serving. The recovery continues after a timeout; repeat the call to wait for it.
  /// Errors: `refused` if `plan_recovery` would no longer return this plan, `not_done`, `unknown`, `stopped`.
  Pending<void> recover_group(const RecoveryPlan& plan) const;

  /// Deletes the group. Each member destroys its state machine and deletes its files as soon as it learns of that. The
  /// call succeeds even if the group is already deleted.
  /// Errors: `refused`, `not_done`, `unknown`, `stopped`.
  Pending<void> delete_group(GroupNumber number) const;

  /// Writes a replica that this member has set aside to a new backup file, for Node::restore. A member sets a replica
  /// aside, and logs that, if the group has left it and may lack some of its commands. The backup includes its whole
  /// log. The result is the Step::index of the last command. Open the group first. Errors: `refused` if there is no
  /// such replica, `io`, `not_done`, `stopped`.
  Pending<std::uint64_t> backup_set_aside(GroupNumber number, Path file) const;
  /// Deletes a replica that this member has set aside. **It may have the only copy of acknowledged commands.**
  /// Errors: `refused` if there is no such replica, `not_done`, `stopped`.
  Pending<void> delete_set_aside(GroupNumber number) const;

  /// Adds a member to the cluster. After this call, start the new member with Options::join. It becomes a voter once it
  /// has caught up. The call succeeds even if the member already exists, and promotes it if it is a learner.
  /// Errors: `refused`, `not_done`, `unknown`, `stopped`.
  Pending<void> add_member(Member member) const;

  /// Like `add_member`, but the member stays a learner: it has the state and serves calls, but votes only in groups
  /// whose Placement names it as a voter. If the member exists and is a voter, it is demoted.
  Pending<void> add_learner(Member member) const;

  /// Makes the named learner a voter, once it has caught up. The call succeeds even if it is a voter already.
  /// Errors: `refused` if the name is unknown, `not_done` if it has not caught up in time, `unknown`, `stopped`.
  Pending<void> promote_member(std::string name) const;
  /// Makes the named voter a learner. The call succeeds even if it is a learner already. Placements do not change.
  /// Errors: `refused` if the name is unknown or it is the last voter, `not_done` if a group would lose its majority,
  /// `unknown`, `stopped`.
  Pending<void> demote_member(std::string name) const;

  /// Changes the address at which the other members reach the member of this name. Needed only with TLS, before the
  /// member moves to a host that the others' Options::members do not name.
  /// Errors: `refused` if the name is unknown or the address is taken, `not_done`, `unknown`, `stopped`.
  Pending<void> update_member(Member member) const;

  /// Removes the named member from the cluster, which stops its node. The call succeeds even if there is no such
  /// member.
  /// Errors: `not_done` if a group would lose its majority, `refused`, `unknown`, `stopped`.
  Pending<void> remove_member(std::string name) const;

  /// Checks whether the named member can be stopped now without any group losing its majority or its data. Every call
  /// queries the group leaders. A member with a stopped state machine or a full disk does not count, and the only relay
  /// between two members may not stop. Stop only one member at a time.
  /// Errors: `not_done` (the error text gives the reason), `stopped`.
  Pending<void> can_stop(std::string name) const;

  /// Returns this member's current view of the cluster. Never blocks on a state machine or on other members.
  [[nodiscard]] NodeStatus status() const;

  /// Returns this member's metrics in the Prometheus text format, so you can serve them from your own `/metrics`
  /// endpoint.
  [[nodiscard]] std::string metrics() const;

  /// Transfers leadership, terminates all pending calls, destroys the state machines and joins the node's threads.
  /// When called from a state machine or a callback, it returns without waiting. No data is lost if the process crashes
  /// without calling `close`. A callback that still retries a second after the node has stopped is dropped.
  /// Errors: `unknown` if a state machine or a callback has not returned within Options::close_timeout. The node then
  /// finishes closing when that function returns, and a hung state machine keeps the directory locked. Until then, keep
  /// alive everything that the state machines and callbacks use. Call `close` again to wait longer.
  CloseResult close();

 private:
  class Runtime;

  explicit Node(std::unique_ptr<Runtime> runtime);
  Result<std::shared_ptr<detail::AnyGroup>> open_group(GroupNumber number, detail::StateMachineType type);

  std::unique_ptr<Runtime> runtime_;
};

}  // namespace quorate::v1
