#pragma once
// The certificates, keys, authorities and revocation lists of one side of a node, as OpenSSL needs them.
//
// Invariants:
//   1. A connection uses the files as they are when its handshake begins. etcd reads new authorities only at a restart.
//   2. Files that cannot be used change nothing: the earlier ones stay, and the error is returned once.
//   3. Tickets of earlier sessions are void after a change, so every client is checked against the new files.
// Reads files: after load(), used only by the thread that does the handshakes.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "net/tls/openssl.h"
#include "net/tls/settings.h"

namespace quorate::tls {

/// One state of the files. Sessions keep it as long as they need it.
struct LoadedFiles {
  Settings settings;
  std::vector<RevocationList> revoked;
  SslContext server;  ///< null: there is no certificate
  SslContext client;  ///< null: not needed yet
};

class Credentials {
 public:
  /// Reads all files, and fails if one cannot be used or if settings contradict each other.
  [[nodiscard]] static Result<std::unique_ptr<Credentials>> load(Settings settings);

  /// Reads the files again if one has changed. After an error the earlier files stay in use (invariant 2).
  [[nodiscard]] Status refresh();

  [[nodiscard]] std::shared_ptr<const LoadedFiles> for_server() const { return files_; }
  /// Like the current files, but with the client context, which the first call creates.
  [[nodiscard]] Result<std::shared_ptr<const LoadedFiles>> for_client();

 private:
  explicit Credentials(Settings settings) : settings_(std::move(settings)) {}
  /// Changes when a file is written or replaced.
  [[nodiscard]] std::string fingerprint() const;
  [[nodiscard]] Result<std::shared_ptr<LoadedFiles>> read_files(bool for_client_too) const;

  const Settings settings_;
  std::string seen_;  ///< the fingerprint of the files that were read last
  std::shared_ptr<LoadedFiles> files_;
};

/// The names of cipher suites for OpenSSL, from their IANA names; empty if none is for TLS 1.2.
[[nodiscard]] Result<std::string> cipher_list_of(const std::vector<std::string>& iana_names);

/// "TLS1.2" or "TLS1.3" for OpenSSL; 0 for an empty text.
[[nodiscard]] Result<int> protocol_version_of(const std::string& text);

}  // namespace quorate::tls
