#pragma once
// Reads the files that a server needs at its start, and creates none: for `serve --check`, and for file_monitor.h.
// Blocking.

#include <span>
#include <vector>

#include "base/result.h"
#include "net/tls/self_check.h"
#include "server/config/options.h"
#include "server/listen/tls_port.h"
#include "server/logging/event_log.h"
#include "server/product.h"

namespace quorate::server {

/// The client URLs, the peer URLs and the ports of the products. The certificates of auto-TLS are not among their
/// settings, because a start renews them.
[[nodiscard]] std::vector<TlsPort> tls_ports_of(const ServerOptions& options, std::span<Product* const> products);

/// Fails if a start could not load the port's files.
[[nodiscard]] Result<std::vector<tls::CheckedFile>> check_tls_port(const TlsPort& port);

/// Fails if a certificate, key, CA or revocation list of any port is unusable, or if a log or a directory of the member
/// could not be created. Warns of client URLs that ignore the TLS settings. Opens no port.
[[nodiscard]] Status check_files(const ServerOptions& options, std::span<Product* const> products, EventLog& log);

}  // namespace quorate::server
