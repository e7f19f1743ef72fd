#pragma once
// Carries out operators' orders, on the node that was asked. It repeats each one until this node's view shows its
// result.
//
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ranges/service/splitter.h"

namespace quorate::ranges {

class Orders {
 public:
  Orders(Context& context, DirectoryService& directory, const ClusterView& cluster, Splitter& splitter);

  /// See KeySpace::order().
  Ticket add(Order order, Instant deadline, Callback<const Status&> to);
  void abandon(Ticket ticket) { orders_.erase(ticket); }
  void shut_down();
  void on_applied_index(NodeId from, const AppliedIndex& answer);

 private:
  struct Running {
    Order order;
    Instant deadline;
    Callback<const Status&> to;
    Instant repeat_at{};
    bool is_writing = false;  ///< a command to the directory has no answer yet
    bool has_written = false;
    std::vector<NodeId> first_voters{};    ///< of a range that moves
    std::map<NodeId, LogIndex> applied{};  ///< of the replicas of a range that is recovered
    std::optional<Instant> left_leads_since{};
    std::string waits_for = "the order is not done yet";
  };
  /// A gap in the directory that orders have watched without a pause. One order may end too early for that.
  struct Gap {
    Instant since{};
    Instant seen_at{};
  };
  /// Nothing: the order goes on.
  using End = std::optional<Status>;

  void look(std::uint64_t);
  [[nodiscard]] End advance(Ticket ticket, Running& running, SplitOrder& order);
  [[nodiscard]] End advance(Ticket ticket, Running& running, StepOrder& order);
  [[nodiscard]] End advance(Ticket ticket, Running& running, DrainOrder& order);
  [[nodiscard]] End advance(Ticket ticket, Running& running, RecoverOrder& order);
  [[nodiscard]] End fill_gap(Ticket ticket, Running& running, const RecoverOrder& order);
  [[nodiscard]] Status check_nodes(const RecoverOrder& order) const;
  [[nodiscard]] Status check(const Step& step) const;
  [[nodiscard]] Status check(const RecoverOrder& order, const Descriptor& range) const;
  [[nodiscard]] bool is_left_settled(Running& running, const Descriptor& range) const;
  [[nodiscard]] std::optional<NodeId> choose_survivor(Running& running, const Descriptor& range, NodeId wanted);
  [[nodiscard]] Status check_is_up(NodeId node) const;
  void write(Ticket ticket, Running& running, const DirectoryCommand& command);
  void on_written(std::uint64_t ticket, const service::Answer& answer);

  Context& context_;
  DirectoryService& directory_;
  const ClusterView& cluster_;
  Splitter& splitter_;
  std::map<Ticket, Running> orders_;
  std::map<std::string, Gap> gaps_;  ///< by their first keys
  bool is_stopped_ = false;
  Timer timer_;
};

}  // namespace quorate::ranges
