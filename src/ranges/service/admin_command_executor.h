#pragma once
// Executes admin commands on the node that received them. It retries each one until this node's view shows the result.
//
// Owned by the key space, on the loop.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/assert.h"
#include "ranges/service/splitter.h"

namespace quorate::ranges {

class AdminCommandExecutor {
 public:
  AdminCommandExecutor(Context& context, RangeTableService& range_table, const ClusterView& cluster,
                       Splitter& splitter);

  /// Implements KeySpace::run_admin_command(), except for a RecoverCommand (see unsafe_recovery.h).
  Ticket add(AdminCommand command, Instant deadline, Callback<const Status&> to);

 private:
  struct Running {
    AdminCommand command;
    Instant repeat_at{};
    bool is_writing = false;  ///< a proposal to the range table is pending
    bool has_written = false;
    std::vector<NodeId> first_voters{};  ///< for a move: the voters when it began
    std::string waits_for = "the command has not completed yet";
  };
  using Table = service::PendingCalls<Running, Status>;
  /// The result of a command; unset while the command is still running.
  using End = std::optional<Status>;

  void on_sweep(std::uint64_t, Table::Call& running, CallStatus status);
  [[nodiscard]] End advance(Table::Call& running, SplitCommand& command);
  [[nodiscard]] End advance(Table::Call& running, StepCommand& command);
  [[nodiscard]] End advance(Table::Call& running, DrainCommand& command);
  [[nodiscard]] End advance(Table::Call& running, AcknowledgeRollbackCommand& command);
  [[nodiscard]] static End advance(Table::Call&, RecoverCommand&) { QUORATE_UNREACHABLE("see add()"); }
  [[nodiscard]] Status check(const Step& step) const;
  [[nodiscard]] Status check_is_up(NodeId node) const;
  void write(Table::Call& running, const RangeTableCommand& command);
  void on_written(std::uint64_t ticket, const service::Response& response);

  Context& context_;
  RangeTableService& range_table_;
  const ClusterView& cluster_;
  Splitter& splitter_;
  Table commands_;
};

}  // namespace quorate::ranges
