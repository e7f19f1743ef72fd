#pragma once
// A key space on a simulated server, without its front end, and access to the key spaces of a member.
//
// Owned by the node.

#include <optional>
#include <string>
#include <vector>

#include "ranges/service/key_space.h"
#include "ranges/transactions/transactions.h"
#include "simulator/sim/cluster.h"

namespace quorate::ranges::simulated {

using sim::Cluster;
using sim::Server;

class KeySpaceService final : public sim::Service {
 public:
  /// `transaction_options` are used only by a transactional key space.
  KeySpaceService(node::Node& node, const KeySpaceOptions& options, const TransactionOptions& transaction_options);

  [[nodiscard]] std::string name() const override { return transactions ? "transactions" : "ranges"; }
  [[nodiscard]] Status open() override { return key_space.open(); }
  void start(const std::function<void()>& ready) override { key_space.start(ready); }
  [[nodiscard]] health::ServiceReport health() const override { return key_space.health(); }
  [[nodiscard]] bool has_all_groups() const override { return key_space.has_all_groups(); }
  [[nodiscard]] bool is_set_aside(GroupId group) const override { return key_space.is_set_aside(group); }
  [[nodiscard]] std::optional<std::string> needs(NodeId member) const override { return key_space.needs(member); }
  [[nodiscard]] bool has_pending_requests() const override { return key_space.has_pending_requests(); }
  void begin_graceful_stop() override { key_space.begin_graceful_stop(); }
  void shut_down() override { key_space.shut_down(); }
  void close() override { key_space.close(); }

  KeySpace key_space;
  std::optional<Transactions> transactions;
};

/// The raw key space, the transactional one, or both in this order.
[[nodiscard]] std::vector<KeySpace*> key_spaces_of(const Server& member);
[[nodiscard]] KeySpace& key_space_of(const Server& member, KeySpaceKind kind = KeySpaceKind::raw);
[[nodiscard]] Transactions& transactions_of(const Server& member);
/// The member's replicas in all key spaces, sorted by range id.
[[nodiscard]] std::vector<const RangeStateMachine*> state_machines_of(const Server& member);
/// Null if the member has no replica of the range.
[[nodiscard]] const RangeStateMachine* state_machine_of(const Server& member, RangeId range);
/// Returns nullopt if the member has no replica of the range.
[[nodiscard]] std::optional<consensus::CoreStatus> status_of(const Server& member, RangeId range);

}  // namespace quorate::ranges::simulated
