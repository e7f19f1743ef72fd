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

enum class TlsSide : std::uint8_t { clients, peers };

/// TLS on top of `below`. Reads the certificates, and with --auto-tls or --peer-auto-tls makes them in the data
/// directory, which must exist. The log outlives the transport. `rejected` is called for each refused client. An error
/// names the file.
[[nodiscard]] Result<std::unique_ptr<tls::TlsTransport>> add_tls(TlsSide side, const ServeOptions& options,
                                                                 env_posix::EventLoop& loop, env::Transport& below,
                                                                 EventLog& log, std::function<void()> rejected);

/// The same for clients of ZooKeeper, with `settings`.
[[nodiscard]] Result<std::unique_ptr<tls::TlsTransport>> add_tls_for_zookeeper(const tls::Settings& settings,
                                                                               env_posix::EventLoop& loop,
                                                                               env::Transport& below, EventLog& log,
                                                                               std::function<void()> rejected);

/// For a node that has no data directory yet and asks the members of its cluster.
[[nodiscard]] Result<std::unique_ptr<tls::TlsTransport>> add_tls_to_join(const ServeOptions& options,
                                                                         env_posix::EventLoop& loop,
                                                                         env::Transport& below);

}  // namespace quorate::server
