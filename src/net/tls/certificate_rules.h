#pragma once
// etcd's rules for a peer's certificate, beyond its signature, validity period and purpose.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/member_certificate.h"
#include "net/tls/openssl.h"
#include "net/tls/settings.h"

namespace quorate::tls {

/// A host name or an IP address in a certificate's subjectAltName extension.
struct AlternativeName {
  bool is_address = false;
  std::string bytes;  ///< the text of a host name, or an address in network byte order
};

/// In the certificate's order. Names of other types are left out.
[[nodiscard]] std::vector<AlternativeName> alternative_names_of(const X509& certificate);
/// The last common name of the subject, in UTF-8; empty if there is none.
[[nodiscard]] std::string common_name_of(const X509& certificate);
/// The whole subject, in RFC 2253 format.
[[nodiscard]] std::string subject_of(const X509& certificate);

/// True if a name or an address of the certificate matches `host`. See also Settings::common_name_is_host.
[[nodiscard]] bool is_valid_for(X509& certificate, const std::string& host, bool common_name_is_host);

/// Checks the certificate against the lists of allowed names. The error lists the names in the certificate.
[[nodiscard]] Status check_allowed(X509& certificate, const Settings& settings);

/// Checks that a client connects from an address or name in its certificate, if the certificate has any. May block on
/// DNS.
[[nodiscard]] Status check_address(X509& certificate, const std::string& remote_host, const Settings& settings);

/// Wraps a certificate that has passed check_allowed() as a MemberCertificate. Both arguments must outlive the result.
[[nodiscard]] std::unique_ptr<env::MemberCertificate> member_certificate_of(X509& certificate,
                                                                            const Settings& settings);

/// Reads the certificate revocation lists in `path`, in PEM or DER format.
[[nodiscard]] Result<std::vector<RevocationList>> read_revocation_lists(const std::string& path);

/// True if one of the lists revokes the certificate. As in etcd, only the serial number is compared, regardless of the
/// issuer.
[[nodiscard]] bool is_revoked(const X509& certificate, const std::vector<RevocationList>& lists);

}  // namespace quorate::tls
