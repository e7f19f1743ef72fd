#pragma once
// --force-new-peer-urls: forms a cluster again whose members have returned at new addresses, with their data.
//
// The node connects to the listed addresses in place of the stored ones. Once the cluster has a leader, it updates the
// stored URLs, one member at a time. A member's line is found by its name. A member that was renamed too could be at
// any line that no other member has: the handshake shows which, and that member updates its own URLs.
//
// Invariant: the node never connects to an old address that is not listed, where the original of a copy may run.
// Owned by the node, on the loop.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/timer.h"
#include "node/copied_disks/redirecting_transport.h"
#include "node/interface/node_events.h"

namespace quorate::node {

class MemberMove final : public RedirectingTransport {
 public:
  /// The addresses are NodeOptions::new_addresses. All arguments outlive this object.
  MemberMove(const NodeAccess& node, NodeEvents& events, const group::Environment& environment);

  /// Call it when the node starts.
  void start() { on_tick(0); }
  /// Call it before the node's services are closed.
  void stop();
  /// The addresses at which each member may be, for the check of its certificate.
  [[nodiscard]] std::vector<peer::MemberNames> listed_names() const;

 private:
  [[nodiscard]] std::vector<std::string> candidates_for(std::string_view address) override;
  [[nodiscard]] bool is_redirected(const consensus::MemberUrls& member) const;
  /// Null if the member's name is not known, or not listed.
  [[nodiscard]] const cluster::ListedServer* line_of(NodeId member) const;
  [[nodiscard]] cluster::ServerList possible_lines_of(NodeId member) const;
  [[nodiscard]] std::optional<service::MemberChange> next_update() const;
  void on_tick(std::uint64_t);
  void on_updated(std::uint64_t, const service::Response& response);
  void finish();

  NodeEvents& events_;
  env::Timer timer_;
  Ticket updating_ = 0;
  /// Set when all lines are stored: the members without a line, and their old URLs. Only those are then redirected.
  std::optional<std::set<std::pair<NodeId, std::string>>> left_behind_;
};

}  // namespace quorate::node
