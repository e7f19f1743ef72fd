#pragma once
// Checks a port's own TLS files, as they are on disk: when they expire, and whether the other side would accept them.
// Open connections hide such defects, because only a handshake looks at certificates.
//
// Blocking. It opens no connection: a port for peers shakes hands with itself, in memory.

#include <cstdint>
#include <string>
#include <vector>

#include "base/result.h"
#include "net/tls/settings.h"

namespace quorate::tls {

/// One file with certificates, as found by check_own_files().
struct CheckedFile {
  std::string path{};
  bool is_authority = false;
  /// Unix time. Of a CA file, only the CA of the port's own certificate counts, or else the one that lasts longest.
  std::int64_t expires_at_s = 0;
  std::string rejection{};  ///< why the other side would reject the certificate; empty if it would not
  /// False if the rejection assumes that the peers have the same CAs and allowed names, or dial the advertised host.
  bool is_rejection_certain = true;
  /// Digests of public keys. A peer accepts a certificate only if its CA file has one of the certificate's keys.
  /// Empty for a certificate whose chain does not reach a root, because further CAs may vouch for it.
  std::vector<std::uint64_t> keys{};
  std::vector<std::uint64_t> names{};  ///< of a certificate; see name_digests.h
};

/// Checks the files of a port for clients. Fails if they cannot be loaded. Empty if there is no certificate.
[[nodiscard]] Result<std::vector<CheckedFile>> check_own_files(const Settings& settings);
/// The same for a port whose node also connects to the ports of its peers. They dial one of `hosts`.
[[nodiscard]] Result<std::vector<CheckedFile>> check_own_peer_files(const Settings& settings,
                                                                    const std::vector<std::string>& hosts);

}  // namespace quorate::tls
