#pragma once
// Plans and executes a RecoverCommand on the node that received it (docs/internals/design/ranges.md#ranges).
//
// It queries all nodes that are up for their copies of the keys, and chooses the newest one for each key. The range
// table then bootstraps a replacement range on each node that has such a copy.
// Owned by the key space, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

class UnsafeRecovery {
 public:
  UnsafeRecovery(Context& context, RangeTableService& range_table, const ClusterView& cluster);

  // Run a recovery, or only plan it. They implement KeySpace::run_admin_command() and KeySpace::plan_recovery().
  Ticket add_command(RecoverCommand command, Instant deadline, Callback<const Status&> to);
  Ticket add_plan(RecoverCommand command, Instant deadline, Callback<const Result<RecoveryPlan>&> to);
  void on_copies(NodeId from, CopiesResponse reported);

 private:
  /// A query that asks every node which parts of the key interval of `subject` it still has data for (see Copy).
  struct CopiesQuery {
    Descriptor subject{};  ///< for a gap in the range table, only the start key is set
    std::uint64_t number = 0;
    Instant query_at{};
    std::map<NodeId, std::vector<Copy>> responses{};
  };
  /// Whether a range on the left may still absorb the subject. Ordered from best to worst.
  enum class Left : std::uint8_t {
    settled,
    lost,  ///< only if a survivor's log has that merge already
    unsettled,
  };
  struct Running {
    RecoverCommand command;
    bool is_plan = false;  ///< a dry run
    CopiesQuery query{};
    bool is_writing = false;  ///< a proposal to the range table is pending
    std::optional<Instant> left_leads_since{};
    Left left = Left::settled;  ///< the worst state since the query began
    std::string waits_for = "the recovery is not done yet";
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
  [[nodiscard]] std::string end_of(const Descriptor& range) const;
  [[nodiscard]] Status check_silent_nodes(const RecoverCommand& command, const Descriptor* voters_of) const;
  [[nodiscard]] bool is_lost(const RecoverCommand& command, NodeId node) const;
  [[nodiscard]] std::optional<std::vector<Copy>> query_nodes(Running& running, const Descriptor& subject);
  [[nodiscard]] RecoveryPlan plan_of(const Descriptor& subject, const std::vector<Copy>& copies) const;
  [[nodiscard]] Left judge_left(Running& running, const Descriptor& range) const;
  [[nodiscard]] bool may_be_absorbed(const RecoverCommand& command, const Descriptor& range, Left left,
                                     const std::vector<Copy>& copies) const;
  [[nodiscard]] bool has_watched(Running& running);
  [[nodiscard]] bool has_recorded_ends(Table::Call& running, const RecoveryPlan& plan, const std::vector<Copy>& copies);
  void write(Table::Call& running, const RangeTableCommand& command);
  void on_written(std::uint64_t ticket, const service::Response& response);

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  Table running_;
  std::map<std::string, Watch> watches_;  ///< by start key
};

}  // namespace quorate::ranges
