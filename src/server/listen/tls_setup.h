#pragma once
// Sets up TLS on a node's sockets from the flags.

#include <functional>
#include <memory>
#include <string_view>

#include "env/posix/loop.h"
#include "net/tls/transport.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::server {

using TlsTransportOrError = Result<std::unique_ptr<tls::TlsTransport>>;

/// Loads the certificates and wraps `below` in TLS. A load error names the file. For each rejected connection, the new
/// transport calls `rejected` and logs `rejection`, which must be a string literal. `log` must outlive the transport.
[[nodiscard]] TlsTransportOrError add_tls(tls::Settings settings, posix::EventLoop& loop, env::Transport& below,
                                          EventLog& log, std::string_view rejection, std::function<void()> rejected);

/// Like add_tls(), for a server's ports. Self-signed certificates are generated in `data_dir`, which must exist.
[[nodiscard]] TlsTransportOrError add_client_tls(const ClientOptions& options, const std::string& data_dir,
                                                 posix::EventLoop& loop, env::Transport& below, EventLog& log,
                                                 std::function<void()> rejected);
[[nodiscard]] TlsTransportOrError add_peer_tls(const PeerOptions& options, const std::string& data_dir,
                                               posix::EventLoop& loop, env::Transport& below, EventLog& log);

/// Sets up peer TLS for a node that has no data directory yet and needs to query its peers.
[[nodiscard]] TlsTransportOrError add_tls_to_join(const PeerOptions& options, posix::EventLoop& loop,
                                                  env::Transport& below);

}  // namespace quorate::server
