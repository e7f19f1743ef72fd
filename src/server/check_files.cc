#include "server/check_files.h"

#include <filesystem>

#include <unistd.h>

#include "env/posix/system_error.h"
#include "net/tls/credentials.h"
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

Status check_files(const ServerOptions& options, EventLog& log) {
  ClientOptions clients = options.clients;
  clients.tls.is_automatic = false;  // or a certificate would be generated
  const Result<tls::Settings> of_clients = client_tls_settings(clients, options.member.data_dir, log);
  QUORATE_TRY(of_clients);
  QUORATE_TRY(tls::Credentials::load(*of_clients));
  const Result<std::unique_ptr<tls::Credentials>> of_peers = tls::Credentials::load(options.peers.tls.settings);
  QUORATE_TRY(of_peers);
  if (options.peers.tls.can_listen()) {
    QUORATE_TRY((*of_peers)->for_client());
  }
  Result<std::vector<std::string>> written = log_files_of(options.log);
  QUORATE_TRY(written);
  written->insert(written->end(), {options.member.data_dir, options.member.wal_dir});
  for (const std::string& path : *written) {
    if (!path.empty()) {
      QUORATE_TRY(check_writable(path));
    }
  }
  return {};
}

}  // namespace quorate::server
