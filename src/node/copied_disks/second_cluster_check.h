#pragma once
// Repeats the check of cluster/start/second_cluster.h while the node runs: the other cluster may have been down at the
// start, or a list may have changed. The node then keeps its data and stops, so that only one cluster takes writes.
// Owned by the node, on the loop.

#include <cstdint>
#include <memory>

#include "env/timer.h"
#include "net/peer/members_query.h"
#include "node/interface/node_access.h"

namespace quorate::node {

class SecondClusterCheck {
 public:
  /// Both arguments outlive this object.
  SecondClusterCheck(NodeAccess& node, env::Transport& transport);

 private:
  void on_tick(std::uint64_t);
  void on_responses();
  [[nodiscard]] cluster::CurrentMembers current() const;

  NodeAccess& node_;
  env::Transport& transport_;
  cluster::StartSettings settings_;  ///< with the list as of the last query
  std::unique_ptr<peer::MembersQuery> query_;
  env::Timer timer_;
};

}  // namespace quorate::node
