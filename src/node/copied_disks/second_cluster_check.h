#pragma once
// Detects that other servers of a zoo.cfg have founded a second cluster. That happens if a majority of the listed
// servers is empty, and cannot reach those with data (bootstrap.h). This server then keeps its data and stops, so that
// only one cluster takes writes.
//
// Only listed servers that are not members are queried, so a complete cluster sends nothing.
// Owned by the node, on the loop.

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "env/timer.h"
#include "net/peer/members_query.h"
#include "node/interface/node_access.h"

namespace quorate::node {

/// The addresses of the listed servers that are neither members nor initial members. `node` must be open.
[[nodiscard]] std::vector<std::string> listed_non_members(const NodeAccess& node);
/// Takes their responses to a query with this server's name. Fails with ErrorCode::foreign if they are a majority of
/// another cluster, and list this server too.
[[nodiscard]] Status check_no_second_cluster(const NodeAccess& node,
                                             std::span<const peer::MembersQuery::Outcome> outcomes);

/// Repeats that check while the node runs, and stops the node if it fails.
class SecondClusterCheck {
 public:
  /// Both arguments outlive this object.
  SecondClusterCheck(NodeAccess& node, env::Transport& transport);

 private:
  void on_tick(std::uint64_t);

  NodeAccess& node_;
  env::Transport& transport_;
  std::unique_ptr<peer::MembersQuery> query_;
  env::Timer timer_;
};

}  // namespace quorate::node
