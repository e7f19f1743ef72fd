#pragma once
// From the flags to TLS on the sockets of a node.

#include <functional>
#include <memory>
#include <string_view>

#include "env/posix/loop.h"
#include "net/tls/transport.h"
#include "server/config/options.h"
#include "server/logging/event_log.h"

namespace quorate::server {

using TlsTransportOrError = Result<std::unique_ptr<tls::TlsTransport>>;

/// TLS on top of `below`. Reads the certificates; an error names the file. A refused connection is logged with
/// `rejection`, a literal, and then `rejected` is called. The log outlives the transport.
[[nodiscard]] TlsTransportOrError add_tls(tls::Settings settings, posix::EventLoop& loop, env::Transport& below,
                                          EventLog& log, std::string_view rejection, std::function<void()> rejected);

/// Like add_tls(), for the ports of a server. Automatic certificates are made in `data_dir`, which must exist.
[[nodiscard]] TlsTransportOrError add_client_tls(const ClientOptions& options, const std::string& data_dir,
                                                 posix::EventLoop& loop, env::Transport& below, EventLog& log,
                                                 std::function<void()> rejected);
[[nodiscard]] TlsTransportOrError add_peer_tls(const PeerOptions& options, const std::string& data_dir,
                                               posix::EventLoop& loop, env::Transport& below, EventLog& log);

/// For a node that has no data directory yet and asks the members of its cluster.
[[nodiscard]] TlsTransportOrError add_tls_to_join(const PeerOptions& options, posix::EventLoop& loop,
                                                  env::Transport& below);

}  // namespace quorate::server
