#pragma once
// A transport that connects only to the addresses in the operator's server list (server_list.h).
//
// A node that starts from a copied disk finds the original cluster's addresses there, and must never connect to them.
// So a connection to a member's stored address is redirected to that member's address in the list. This node never
// connects to an unlisted member, and waits for that member to connect instead.
// Reasons and limits: docs/internals/decisions/copied-disks.md.
// Owned by the node, on the loop.

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "cluster/discovery/server_list.h"
#include "consensus/contract/entry.h"
#include "env/transport.h"
#include "node/interface/node_access.h"

namespace quorate::node {

class ServerListTransport final : public env::Transport {
 public:
  /// `node` must have NodeOptions::auto_join set. The node may still be under construction.
  ServerListTransport(const NodeAccess& node, env::Transport& inner) : node_(node), inner_(inner) {}

  [[nodiscard]] Status listen(std::string_view address, env::AcceptEvents& events) override {
    return inner_.listen(address, events);
  }
  [[nodiscard]] std::unique_ptr<env::Stream> connect(std::string_view address, env::StreamEvents& events) override;
  [[nodiscard]] std::unique_ptr<env::Stream> connect_at(std::string_view ip, std::string_view address,
                                                        env::StreamEvents& events) override;
  [[nodiscard]] Status listen_through(env::Transport& carrier, std::string_view address,
                                      env::AcceptEvents& events) override {
    return inner_.listen_through(carrier, address, events);
  }
  [[nodiscard]] std::unique_ptr<env::Stream> connect_through(env::Transport& carrier, std::string_view address,
                                                             env::StreamEvents& events) override;
  [[nodiscard]] env::Transport& inner() const { return inner_; }

  /// True if all servers have moved: the configured server list has an address for each member, and none of these
  /// addresses is stored in the data directory.
  [[nodiscard]] bool has_only_new_addresses();
  /// True if the server list says that this server runs alone, although its stored membership has other members.
  [[nodiscard]] bool is_listed_alone();

 private:
  /// The address to try next in place of `address`; nullopt if the list allows none.
  [[nodiscard]] std::optional<std::string> next_address(std::string_view address);
  /// The servers of the list except this one.
  [[nodiscard]] const cluster::ServerList& others();
  /// True if the list still gives some other server one of the cluster's original addresses: those that the members had
  /// when this node's data directory was created.
  [[nodiscard]] bool has_first_address();
  /// True if this server is configured with the address that the cluster has stored for it, so it is not a copy.
  [[nodiscard]] bool has_stored_address(const std::vector<consensus::MemberUrls>& members) const;
  /// The addresses that are tried in turn in place of `address`.
  [[nodiscard]] std::vector<std::string> candidates_for(std::string_view address);

  const NodeAccess& node_;
  env::Transport& inner_;
  cluster::ServerList others_;
  Instant read_again_at_ = Instant::min();
  /// The number of connection attempts for each address that has several candidates; they are tried in rotation.
  std::map<std::string, std::size_t> attempts_;
};

}  // namespace quorate::node
