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

#include "base/assert.h"
#include "ranges/service/splitter.h"

namespace quorate::ranges {

class Orders {
 public:
  Orders(Context& context, DirectoryService& directory, const ClusterView& cluster, Splitter& splitter);

  /// See KeySpace::order(). A RecoverOrder is for recovery/recoveries.h.
  Ticket add(Order order, Instant deadline, Callback<const Status&> to);
  void abandon(Ticket ticket) { orders_.erase(ticket); }
  void shut_down();

 private:
  struct Running {
    Order order;
    Instant deadline;
    Callback<const Status&> to;
    Instant repeat_at{};
    bool is_writing = false;  ///< a command to the directory has no answer yet
    bool has_written = false;
    std::vector<NodeId> first_voters{};  ///< of a range that moves
    std::string waits_for = "the order is not done yet";
  };
  /// Nothing: the order goes on.
  using End = std::optional<Status>;

  void look(std::uint64_t);
  [[nodiscard]] End advance(Ticket ticket, Running& running, SplitOrder& order);
  [[nodiscard]] End advance(Ticket ticket, Running& running, StepOrder& order);
  [[nodiscard]] End advance(Ticket ticket, Running& running, DrainOrder& order);
  [[nodiscard]] static End advance(Ticket, Running&, RecoverOrder&) { QUORATE_UNREACHABLE("see add()"); }
  [[nodiscard]] Status check(const Step& step) const;
  [[nodiscard]] Status check_is_up(NodeId node) const;
  void write(Ticket ticket, Running& running, const DirectoryCommand& command);
  void on_written(std::uint64_t ticket, const service::Answer& answer);

  Context& context_;
  DirectoryService& directory_;
  const ClusterView& cluster_;
  Splitter& splitter_;
  std::map<Ticket, Running> orders_;
  bool is_stopped_ = false;
  env::Timer timer_;
};

}  // namespace quorate::ranges
