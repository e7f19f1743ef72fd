#pragma once
// Decides whether a node is ready for clients, and says why not. The health report and the library's status both ask
// here. Each sets the facts that matter to its clients; the defaults are those of a ready node.
//
// Values and a pure function.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

namespace quorate::node {

/// If several causes apply, the first one counts.
enum class UnreadyCause : std::uint8_t {
  none,
  history,  ///< a rollback or a quarantine (group/lineage/README.md)
  log_repair,
  stopping,
  no_majority,
  joining,
  catching_up,
  starting,
  lacks_votes,
  unpublished_address,
  stopped_state_machine,
  lag,
  exhausted_resource,
};

struct ReadinessFacts {
  bool has_started = true;  ///< see Node::is_ready()
  bool is_stopping = false;
  bool is_in_repair = false;  ///< the log of its first service is damaged

  // These only explain why it has not started.
  std::string history_problem{};  ///< with the advice; empty: none
  bool has_leader = true;
  bool is_joining = false;
  std::string catch_up_reason{};  ///< service::ServingState::reason() of its first group

  bool lacks_votes = false;  ///< see service::NodeGroups
  bool is_address_stored = true;
  bool has_stopped_state_machine = false;
  /// ServingMonitor::unready_reason(). That gives work to the state machines, so it is called only if it can decide.
  std::function<std::string()> poll_lag = [] { return std::string(); };
  /// The group::shortage_text() of a resource for which the node drops entries; empty: none. It matters for groups that
  /// have no serving state, and so no lag.
  std::string_view shortage{};
};

struct Readiness {
  UnreadyCause cause = UnreadyCause::none;
  std::string reason{};  ///< for operators; empty if the node is ready

  [[nodiscard]] bool is_ready() const { return cause == UnreadyCause::none; }
};

[[nodiscard]] Readiness readiness_of(const ReadinessFacts& facts);

}  // namespace quorate::node
