#pragma once
// Recognizes a member's peer certificate when a client presents it at a client port.
//
// Invariant: a certificate counts only if the peer port would accept it for a current member. Its holder can then read
// and change all data anyway. Owned by a product, on the loop.

#include <memory>

#include "base/bytes.h"
#include "net/tls/credentials.h"
#include "node/node.h"

namespace quorate::server {

class PeerCertificates {
 public:
  /// `peers`: the TLS settings of the peer port. `node` must outlive this object.
  PeerCertificates(tls::Settings peers, const node::Node& node) : settings_(std::move(peers)), node_(node) {}

  /// `chain`: see rpc::Call::peer_certificates(). Reads the peer port's TLS files if they have changed.
  [[nodiscard]] bool is_of_member(ByteView chain);

 private:
  const tls::Settings settings_;
  const node::Node& node_;
  std::unique_ptr<tls::Credentials> credentials_;  ///< null until a client has presented a certificate
};

}  // namespace quorate::server
