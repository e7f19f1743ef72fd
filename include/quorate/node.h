#pragma once
// One member of a cluster, inside your program. This header includes all others, except simulate.h.

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "quorate/group.h"
#include "quorate/state_machine.h"
#include "quorate/options.h"
#include "quorate/pending.h"
#include "quorate/result.h"
#include "quorate/status.h"

namespace quorate::v1 {

/// One member of a cluster. It has one log and one port for all its groups, and threads of its own. A process may have
/// several nodes. All functions may be called from any thread.
class Node {
 public:
  /// Recovers the directory, and listens for the other members. It does not wait for them. But with an empty directory
  /// it asks them once whether it has run before, and with Options::join until it is added. Errors: `refused` for a
  /// wrong option, a lost directory or that of another member, `io`, and `not_done` if no member let it join in time.
  static Result<Node> open(const Options& options);

  /// Prepares the empty directory of a member of a **new** cluster from files of Group::backup, one for each group.
  /// Call it on all first members with the same files, and then `open`. Errors: `refused`, `io`.
  static Result<void> restore(const Options& options, const std::map<GroupNumber, Path>& backups);

  /// Afterwards `other` may only be closed, assigned to or destroyed.
  Node(Node&& other) noexcept;
  Node& operator=(Node&& other) noexcept;
  /// Closes the node.
  ~Node();

  /// Starts this member's replica of a group, with a machine of class `M`, and waits until its saved state is loaded.
  /// A group that is new on this member first needs a majority. Then this call returns at once, the group's calls
  /// wait, and GroupStatus::stopped shows an error of the machine.
  /// Every member opens each group, at each start. The constructor of `M` gets copies of `arguments`; for a machine on
  /// disk, after its directory. Not inside a machine or a callback.
  /// Errors: `refused` if the group is open already or has another kind of machine, `stopped`, `io`.
  template <class M, class... Arguments>
  Result<Group<M>> group(GroupNumber number, Arguments... arguments) {
    auto opened = open_group(number, detail::state_machine_type<M>(std::move(arguments)...));
    if (!opened) return opened.error();
    return Group<M>(std::move(*opened));
  }

  /// Adds a member to the cluster. Then start it with Options::join. It gets its vote when it has caught up.
  /// It succeeds also if the cluster has this member already. Errors: `refused`, `not_done`, `unknown`, `stopped`.
  Pending<void> add_member(Member member) const;

  /// Removes the member with this name, whose node then stops. It succeeds also if there is no such member.
  /// Errors: `not_done` while a group would lose its majority, `refused`, `unknown`, `stopped`.
  Pending<void> remove_member(std::string name) const;

  /// Succeeds if all groups keep a majority and their data without this member now. It asks their leaders anew.
  /// Stop one member at a time. Errors: `not_done` with the reason, `stopped`.
  Pending<void> can_stop(std::string name) const;

  /// This member's present view. It waits neither for a machine nor for another member.
  [[nodiscard]] NodeStatus status() const;

  /// This member's metrics in the text format of Prometheus, for your own `/metrics`.
  [[nodiscard]] std::string metrics() const;

  /// Gives up leadership, ends all calls, destroys the machines, and waits for the threads. A second call does nothing.
  /// Inside a machine or a callback it does not wait. A crash in place of it loses nothing. It never ends while a
  /// callback repeats its call after `stopped`.
  void close();

 private:
  class Runtime;

  explicit Node(std::unique_ptr<Runtime> runtime);
  Result<std::shared_ptr<detail::AnyGroup>> open_group(GroupNumber number, detail::StateMachineType type);

  std::unique_ptr<Runtime> runtime_;
};

}  // namespace quorate::v1
