#pragma once
// The certificates, keys, CAs and revocation lists of one side (client or peer) of a node, as OpenSSL contexts.
//
// Invariants:
//   1. A connection uses the files as they are when its handshake begins. This differs from etcd, which reloads CAs
//      only on restart.
//   2. If changed files are unusable, the previous ones stay in use, and the error is returned once. They are read
//      again until they are usable, because the cause may be elsewhere, such as a lack of descriptors.
//   3. A change invalidates all session tickets, so every client is checked against the new files.
// This class does file I/O, so after load() only handshake threads use it. Thread-safe.

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "net/tls/openssl.h"
#include "net/tls/settings.h"

namespace quorate::tls {

/// The certificate, key, CA and CRL files as loaded at one time. TLS sessions keep it alive as long as they need it.
struct LoadedFiles {
  Settings settings;
  std::vector<RevocationList> revoked;
  SslContext server;  ///< the context for accepted connections; null if no certificate is configured
  SslContext client;  ///< null until the first outgoing connection needs it
};

class Credentials {
 public:
  static constexpr std::chrono::seconds kRetryInterval{1};

  /// Reads all files, and fails if one cannot be used or if settings contradict each other.
  [[nodiscard]] static Result<std::unique_ptr<Credentials>> load(Settings settings);

  /// Reads the files again if one has changed. After an error the previously loaded ones stay in use, and a
  /// call after kRetryInterval tries again.
  [[nodiscard]] Status refresh(std::chrono::steady_clock::time_point now = std::chrono::steady_clock::now());
  /// The files of this node's own certificates that have expired. Each is returned once after it was read. No I/O.
  [[nodiscard]] std::vector<std::string> take_expired_files();

  [[nodiscard]] std::shared_ptr<const LoadedFiles> for_server() const;
  /// Returns the current files, including the client context, which the first call creates.
  [[nodiscard]] Result<std::shared_ptr<const LoadedFiles>> for_client();

 private:
  explicit Credentials(Settings settings) : settings_(std::move(settings)) {}
  /// Returns a fingerprint of the files' metadata, which changes when a file is written or replaced.
  [[nodiscard]] std::string fingerprint() const;
  [[nodiscard]] Result<std::shared_ptr<LoadedFiles>> read_files(bool for_client_too) const;

  const Settings settings_;
  mutable std::mutex mutex_;
  std::string seen_;                                               ///< the fingerprint of the files that were read last
  std::optional<std::chrono::steady_clock::time_point> retry_at_;  ///< set if those files were unusable
  std::shared_ptr<LoadedFiles> files_;
  std::set<std::string> reported_expired_;
};

/// Fails if settings contradict each other. Reads no file.
[[nodiscard]] Status check_settings(const Settings& settings);

/// Converts IANA cipher suite names to an OpenSSL cipher list. Empty if none of them is for TLS 1.2.
[[nodiscard]] Result<std::string> cipher_list_of(const std::vector<std::string>& iana_names);

/// Converts "TLS1.2" or "TLS1.3" to OpenSSL's constant. Returns 0 for an empty string.
[[nodiscard]] Result<int> protocol_version_of(const std::string& text);

}  // namespace quorate::tls
