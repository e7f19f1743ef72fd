#pragma once
// One member of a cluster, embedded in your program. This header includes all others, except simulate.h.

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

/// One member of a cluster. It has one log and one port for all its groups, and runs its own threads. A process may
/// have several nodes. All functions may be called from any thread.
class Node {
 public:
  /// Recovers the data directory and listens for the other members, without waiting for them. With an empty directory,
  /// it first asks them once whether this member has run before; with Options::join, it waits until the member is
  /// added. Errors: `refused` for an invalid option, a lost directory or another member's directory; `io`; `not_done`
  /// if the member could not join in time.
  static Result<Node> open(const Options& options);

  /// Prepares the empty directory of a member of a **new** cluster from files of Group::backup, one for each group.
  /// Call it on all initial members with the same files, and then `open`. Errors: `refused`, `io`.
  static Result<void> restore(const Options& options, const std::map<GroupNumber, Path>& backups);

  /// Afterwards `other` may only be closed, assigned to or destroyed.
  Node(Node&& other) noexcept;
  Node& operator=(Node&& other) noexcept;
  /// Closes the node.
  ~Node();

  /// Starts this member's replica of a group, with a state machine of class `M`, and waits until its snapshot is
  /// loaded. A group that is new on this member first needs a majority. In that case this call returns immediately, the
  /// group's calls wait, and GroupStatus::stopped reports any error of the state machine.
  /// Every member must open each group at each start. The constructor of `M` receives copies of `arguments`, preceded
  /// by the directory for an on-disk state machine. Do not call this from a state machine or a callback.
  /// Errors: `refused` if the group is already open or has another kind of state machine, `stopped`, `io`.
  template <class M, class... Arguments>
  Result<Group<M>> group(GroupNumber number, Arguments... arguments) {
    auto opened = open_group(number, detail::state_machine_type<M>(std::move(arguments)...));
    if (!opened) return opened.error();
    return Group<M>(std::move(*opened));
  }

  /// Adds a member to the cluster. Then start it with Options::join. It becomes a voter when it has caught up.
  /// Also succeeds if the member already exists. Errors: `refused`, `not_done`, `unknown`, `stopped`.
  Pending<void> add_member(Member member) const;

  /// Removes the member with this name, whose node then stops. Also succeeds if there is no such member.
  /// Errors: `not_done` while a group would lose its majority, `refused`, `unknown`, `stopped`.
  Pending<void> remove_member(std::string name) const;

  /// Succeeds if all groups would keep a majority and their data if the named member stopped now. Each call queries the
  /// groups' leaders. Stop one member at a time. Errors: `not_done` with the reason, `stopped`.
  Pending<void> can_stop(std::string name) const;

  /// This member's current view of the cluster. Does not wait for a state machine or for other members.
  [[nodiscard]] NodeStatus status() const;

  /// This member's metrics in the Prometheus text format, for your own `/metrics` endpoint.
  [[nodiscard]] std::string metrics() const;

  /// Transfers leadership, ends all pending calls, destroys the state machines, and joins the threads. A second call
  /// does nothing. When called from a state machine or a callback, it does not wait. Crashing without calling it loses
  /// no data. It never returns if a callback keeps retrying its call after `stopped`.
  void close();

 private:
  class Runtime;

  explicit Node(std::unique_ptr<Runtime> runtime);
  Result<std::shared_ptr<detail::AnyGroup>> open_group(GroupNumber number, detail::StateMachineType type);

  std::unique_ptr<Runtime> runtime_;
};

}  // namespace quorate::v1
