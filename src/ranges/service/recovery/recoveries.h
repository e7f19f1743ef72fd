#pragma once
// Plans and carries out a RecoverOrder, on the node that was asked (docs/internals/decisions/ranges.md).
//
// It asks all nodes that are up for their copies of the keys, and chooses the newest one for each key. The directory
// then founds an heir on each node that has such a copy.
// Owned by the key space, on the loop.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

class Recoveries {
 public:
  Recoveries(Context& context, DirectoryService& directory, const ClusterView& cluster);

  // See KeySpace::order() and plan_recovery().
  Ticket add_order(RecoverOrder order, Instant deadline, Callback<const Status&> to);
  Ticket add_plan(RecoverOrder order, Instant deadline, Callback<const Result<RecoveryPlan>&> to);
  void on_copies(NodeId from, TellCopies told);

 private:
  /// The nodes' copies of the keys of `subject`.
  struct Survey {
    Descriptor subject{};  ///< of a gap: only its keys
    std::uint64_t number = 0;
    Instant ask_at{};
    std::map<NodeId, std::vector<Copy>> answers{};
  };
  struct Running {
    RecoverOrder order;
    bool is_plan = false;  ///< it changes nothing
    Survey survey{};
    bool is_writing = false;  ///< a command to the directory has no answer yet
    std::optional<Instant> left_leads_since{};
    std::string waits_for = "the recovery is not done yet";
  };
  /// Orders have seen these keys without a leader all the time. One order may end too early for that.
  struct Watch {
    Instant since{};
    Instant seen_at{};
  };
  using AnswerTo = std::function<void(const Result<RecoveryPlan>&)>;
  using Table = service::PendingCalls<Running, Result<RecoveryPlan>, AnswerTo>;
  /// Nothing: the order goes on.
  using End = std::optional<Result<RecoveryPlan>>;

  Ticket add(Running running, Instant deadline, AnswerTo to);
  void on_sweep(std::uint64_t, Table::Call& running, CallStatus status);
  [[nodiscard]] End advance(Table::Call& running);
  [[nodiscard]] std::string end_of(const Descriptor& range) const;
  [[nodiscard]] Status check_silent_nodes(const RecoverOrder& order, const Descriptor* voters_of) const;
  [[nodiscard]] bool is_lost(const RecoverOrder& order, NodeId node) const;
  [[nodiscard]] std::optional<std::vector<Copy>> ask_nodes(Running& running, const Descriptor& subject);
  [[nodiscard]] RecoveryPlan plan_of(const Descriptor& subject, const std::vector<Copy>& copies) const;
  [[nodiscard]] bool is_left_settled(Running& running, const Descriptor& range) const;
  [[nodiscard]] bool has_watched(Running& running);
  void write(Table::Call& running, const DirectoryCommand& command);
  void on_written(std::uint64_t ticket, const service::Answer& answer);

  Context& context_;
  DirectoryService& directory_;
  const ClusterView& cluster_;
  Table running_;
  std::map<std::string, Watch> watches_;  ///< by their first keys
};

}  // namespace quorate::ranges
