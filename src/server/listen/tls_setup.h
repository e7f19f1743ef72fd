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

/// Reports that log the problems of a port. For each rejected connection, they call `rejected` and log `rejection`,
/// which must be a string literal. `log` must outlive them.
[[nodiscard]] tls::Reports logged_tls_reports(EventLog& log, std::string_view rejection,
                                              std::function<void()> rejected);

/// The settings of the client URLs. Self-signed certificates are generated in `data_dir`, which must exist.
[[nodiscard]] Result<tls::Settings> client_tls_settings(const ClientOptions& options, const std::string& data_dir,
                                                        EventLog& log);

/// Loads the peer certificates and wraps `below` in TLS. An error names the file.
[[nodiscard]] TlsTransportOrError add_peer_tls(const PeerOptions& options, const std::string& data_dir,
                                               posix::EventLoop& loop, env::Transport& below, EventLog& log);

/// Sets up peer TLS for a node that has no data directory yet and needs to query its peers.
[[nodiscard]] TlsTransportOrError add_tls_to_join(const PeerOptions& options, posix::EventLoop& loop,
                                                  env::Transport& below);

}  // namespace quorate::server
