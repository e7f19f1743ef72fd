#pragma once
// A transport that connects only to the addresses in the operator's server list (server_list.h).
//
// A node that starts from a copied disk finds the original cluster's addresses there, and must never connect to them.
// So a connection to a member's stored address is redirected to that member's address in the list. This node never
// connects to an unlisted member, and waits for that member to connect instead.
// Reasons and limits: docs/internals/design/recovery.md#copied-disks.
// Owned by the node, on the loop.

#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "cluster/discovery/server_list.h"
#include "consensus/contract/entry.h"
#include "node/copied_disks/redirecting_transport.h"

namespace quorate::node {

class ServerListTransport final : public RedirectingTransport {
 public:
  /// `node` must have NodeOptions::auto_join set.
  using RedirectingTransport::RedirectingTransport;

  /// True if all servers have moved: the configured server list has an address for each member, and none of these
  /// addresses is stored in the data directory.
  [[nodiscard]] bool has_only_new_addresses();

 private:
  /// The servers of the list except this one.
  [[nodiscard]] const cluster::ServerList& others();
  /// True if the list still gives some other server one of the cluster's original addresses: those that the members had
  /// when this node's data directory was created.
  [[nodiscard]] bool has_first_address();
  /// True if this server is configured with the address that the cluster has stored for it, so it is not a copy.
  [[nodiscard]] bool has_stored_address(const std::vector<consensus::MemberUrls>& members) const;
  [[nodiscard]] std::vector<std::string> candidates_for(std::string_view address) override;

  cluster::ServerList others_;
  Instant read_again_at_ = Instant::min();
};

}  // namespace quorate::node
