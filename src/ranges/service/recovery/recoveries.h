#pragma once
// Plans and carries out a RecoverOrder, on the node that was asked (docs/internals/decisions/ranges.md).
//
// It asks all nodes that are up for their copies of the keys, and chooses the newest one for each key. The directory
// then founds an heir on each node that has such a copy.
// Owned by the key space, on the loop.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "ranges/service/cluster_view.h"

namespace quorate::ranges {

class Recoveries {
 public:
  /// An order with a callback for the plan changes nothing.
  using AnswerTo = std::variant<Callback<const Status&>, Callback<const Result<RecoveryPlan>&>>;

  Recoveries(Context& context, DirectoryService& directory, const ClusterView& cluster);

  Ticket add(RecoverOrder order, Instant deadline, AnswerTo to);
  void abandon(Ticket ticket) { running_.erase(ticket); }
  void shut_down();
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
    Instant deadline;
    AnswerTo to;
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
  /// Nothing: the order goes on.
  using End = std::optional<Result<RecoveryPlan>>;

  void look(std::uint64_t);
  [[nodiscard]] End advance(Ticket ticket, Running& running);
  [[nodiscard]] std::string end_of(const Descriptor& range) const;
  [[nodiscard]] Status check_silent_nodes(const RecoverOrder& order, const Descriptor* voters_of) const;
  [[nodiscard]] bool is_lost(const RecoverOrder& order, NodeId node) const;
  [[nodiscard]] std::optional<std::vector<Copy>> ask_nodes(Running& running, const Descriptor& subject);
  [[nodiscard]] RecoveryPlan plan_of(const Descriptor& subject, const std::vector<Copy>& copies) const;
  [[nodiscard]] bool is_left_settled(Running& running, const Descriptor& range) const;
  [[nodiscard]] bool has_watched(Running& running);
  void write(Ticket ticket, Running& running, const DirectoryCommand& command);
  void on_written(std::uint64_t ticket, const service::Answer& answer);

  Context& context_;
  DirectoryService& directory_;
  const ClusterView& cluster_;
  std::map<Ticket, Running> running_;
  std::map<std::string, Watch> watches_;  ///< by their first keys
  bool is_stopped_ = false;
  env::Timer timer_;
};

}  // namespace quorate::ranges
