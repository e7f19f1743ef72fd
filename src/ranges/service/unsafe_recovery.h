#pragma once
// Plans and executes a RecoverCommand on the node that received it (docs/internals/design/ranges.md#ranges).
//
// It queries all nodes that are up for their copies of the keys, and chooses the newest one for each key. The range
// table then bootstraps a replacement range on each node that has such a copy.
//
//            the keys have no leader              all have responded, and nothing forbids the change
//   Idle ------------------------------> Surveying -------------------------------------------------> Writing
//    ^ ^                                     |                                                           |
//    | +---- all have responded, but it -----+                                                           |
//    |       must wait                                            the range table has responded          |
//    +---------------------------------------------------------------------------------------------------+
//
// Each survey is used for at most one write, so each write rests on a survey that began after the previous one. The
// command ends when the range table shows that nothing is left to do.
// Owned by the key space, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

class UnsafeRecovery {
 public:
  UnsafeRecovery(Context& context, RangeTableService& range_table, const ClusterView& cluster);

  // Run a recovery, or only plan it. They implement KeySpace::run_admin_command() and KeySpace::plan_recovery().
  Ticket add_command(RecoverCommand command, Instant deadline, Callback<const Status&> to);
  Ticket add_plan(RecoverCommand command, Instant deadline, Callback<const Result<RecoveryPlan>&> to);

 private:
  /// The keys that a command recovers.
  struct Subject {
    Descriptor listed;  ///< the range that the command names, as the range table has it
    /// If true, `listed` has a leader, and the keys are those after it, of a range that the table never learned of.
    bool is_gap = false;

    /// For a gap, only the start key is set.
    [[nodiscard]] Descriptor keys() const { return is_gap ? Descriptor{.start = listed.end} : listed; }
  };
  /// Whether a range on the left may still absorb the subject. Ordered from best to worst.
  enum class Left : std::uint8_t {
    settled,
    lost,  ///< only if a survivor's log has that merge already
    unsettled,
  };
  /// The result of a survey.
  struct Surveyed {
    std::vector<Copy> copies;
    Left left;
  };

  struct Idle {};
  /// Asks every node which parts of `keys` it still has data for (see Copy).
  struct Surveying {
    Descriptor keys;
    Left left;  ///< the worst state since the command was idle
    std::map<NodeId, std::vector<Copy>> responses{};
    service::CallScope calls{};
  };
  /// A proposal to the range table is pending.
  struct Writing {};

  struct Running {
    RecoverCommand command;
    bool is_plan = false;  ///< a dry run, which ends after its first usable survey
    std::variant<Idle, Surveying, Writing> state{};
    Instant query_at{};  ///< no node is asked before then
    std::optional<Instant> left_leads_since{};
    std::string waits_for = "the recovery is not done yet";  ///< the error if the command times out
  };
  /// A period in which the keys to recover were continuously seen without a leader. It may span several commands,
  /// because one command may time out before the period is long enough.
  struct Watch {
    Instant since{};
    Instant seen_at{};
  };
  using ResponseCallback = std::function<void(const Result<RecoveryPlan>&)>;
  using Table = service::PendingCalls<Running, Result<RecoveryPlan>, ResponseCallback>;
  /// The result of a command; unset while the command is still running.
  using End = std::optional<Result<RecoveryPlan>>;

  Ticket add(Running running, Instant deadline, ResponseCallback to);
  void on_sweep(std::uint64_t, Table::Call& running, CallStatus status);
  [[nodiscard]] End advance(Table::Call& running);
  [[nodiscard]] End act_on(Table::Call& running, const Subject& subject, const Surveyed& surveyed);
  [[nodiscard]] std::string end_of(const Descriptor& range) const;
  [[nodiscard]] RecoveryPlan plan_of(const Descriptor& keys, const std::vector<Copy>& copies) const;

  [[nodiscard]] bool is_lost(const RecoverCommand& command, NodeId node) const;
  [[nodiscard]] bool has_lost_majority(const RecoverCommand& command, const Descriptor& range) const;
  [[nodiscard]] Status check_silent_nodes(const RecoverCommand& command, const Descriptor* voters_of) const;
  [[nodiscard]] std::optional<Surveyed> survey(Running& running, const Subject& subject);
  [[nodiscard]] bool has_all_responses(Running& running, Surveying& surveying);

  [[nodiscard]] bool may_replace(Running& running, const Subject& subject, const Surveyed& surveyed);
  [[nodiscard]] Left judge_left(Running& running, const Descriptor& range) const;
  [[nodiscard]] bool may_be_absorbed(const RecoverCommand& command, const Descriptor& range,
                                     const Surveyed& surveyed) const;
  [[nodiscard]] bool has_watched(const std::string& start);
  void write_next(Table::Call& running, const Subject& subject, const RecoveryPlan& plan,
                  const std::vector<Copy>& copies);
  [[nodiscard]] RangeTableCommand next_change(const Subject& subject, const RecoveryPlan& plan,
                                              const std::vector<Copy>& copies) const;
  void on_written(std::uint64_t ticket, const service::Response& response);

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  Table running_;
  std::map<std::string, Watch> watches_;  ///< by start key
};

}  // namespace quorate::ranges
