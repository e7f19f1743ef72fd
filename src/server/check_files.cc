#include "server/check_files.h"

#include <algorithm>
#include <filesystem>
#include <iterator>

#include <unistd.h>

#include "env/posix/system_error.h"
#include "node/health/file_findings.h"
#include "server/listen/tls_setup.h"
#include "server/logging/log_outputs.h"

namespace quorate::server {
namespace {

/// Fails unless this process may write to `path`, or create it with its parents.
Status check_writable(const std::string& path) {
  std::error_code ignored;
  std::filesystem::path existing = std::filesystem::absolute(path, ignored);
  while (::access(existing.c_str(), W_OK) != 0) {
    if (errno != ENOENT || existing == existing.parent_path()) {
      return std::unexpected(posix::system_error("write to '" + path + "'", errno));
    }
    existing = existing.parent_path();
  }
  return {};
}

}  // namespace

std::vector<TlsPort> tls_ports_of(const ServerOptions& options, std::span<Product* const> products) {
  const auto has_tls = [](const std::vector<Url>& urls) { return std::ranges::any_of(urls, &Url::is_secure); };
  const ClientOptions& clients = options.clients;
  std::vector<TlsPort> ports{
      {.name = std::string(health::kClientPort),
       .settings = clients.tls.settings,
       .is_in_use = has_tls(clients.listen_urls) || has_tls(clients.http_urls) || has_tls(clients.metrics_urls)},
      {.name = std::string(health::kPeerPort),
       .settings = options.peers.tls.settings,
       .is_in_use = has_tls(options.peers.listen_urls) || options.peers.plain_addresses.accepts_tls}};
  std::ranges::transform(options.member.advertise_peer_urls, std::back_inserter(ports.back().hosts), &Url::host);
  for (const Product* product : products) {
    std::ranges::move(product->tls_ports(options), std::back_inserter(ports));
  }
  return ports;
}

Result<std::vector<tls::CheckedFile>> check_tls_port(const TlsPort& port) {
  return port.name == health::kPeerPort ? tls::check_own_peer_files(port.settings, port.hosts)
                                        : tls::check_own_files(port.settings);
}

Status check_files(const ServerOptions& options, std::span<Product* const> products, EventLog& log) {
  ClientOptions clients = options.clients;
  clients.tls.is_automatic = false;  // or a certificate would be generated
  QUORATE_TRY(client_tls_settings(clients, options.member.data_dir, log));
  for (const TlsPort& port : tls_ports_of(options, products)) {
    QUORATE_TRY(check_tls_port(port));
  }
  Result<std::vector<std::string>> written = log_files_of(options.log);
  QUORATE_TRY(written);
  written->insert(written->end(), {options.member.data_dir, options.member.wal_dir});
  for (const std::string& path : *written) {
    if (!path.empty()) {
      QUORATE_TRY(check_writable(path));
    }
  }
  for (const Product* product : products) {
    QUORATE_TRY(product->check_files(options));
  }
  return {};
}

}  // namespace quorate::server
