#pragma once
// etcd's rules for the certificate of the other side, beyond its signature, time and purpose.

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "env/member_certificate.h"
#include "net/tls/openssl.h"
#include "net/tls/settings.h"

namespace quorate::tls {

/// The last common name of the subject, in UTF-8; empty if there is none.
[[nodiscard]] std::string common_name_of(const X509& certificate);
/// The whole subject, as RFC 2253 writes it.
[[nodiscard]] std::string subject_of(const X509& certificate);

/// True if a name or an address of the certificate matches `host`. See also Settings::common_name_is_host.
[[nodiscard]] bool is_valid_for(X509& certificate, const std::string& host, bool common_name_is_host);

/// Checks the lists of allowed names. The error lists the names in the certificate.
[[nodiscard]] Status check_allowed(X509& certificate, const Settings& settings);

/// Checks that a client connects from an address or name in its certificate, if that has any. May wait for DNS.
[[nodiscard]] Status check_address(X509& certificate, const std::string& remote_host, const Settings& settings);

/// For a certificate that has passed check_allowed(). Both arguments must outlive the result.
[[nodiscard]] std::unique_ptr<env::MemberCertificate> member_certificate_of(X509& certificate,
                                                                            const Settings& settings);

/// Reads the lists of `path`, in PEM or DER.
[[nodiscard]] Result<std::vector<RevocationList>> read_revocation_lists(const std::string& path);

/// etcd's rule: the serial number alone decides, whoever issued the certificate.
[[nodiscard]] bool is_revoked(const X509& certificate, const std::vector<RevocationList>& lists);

}  // namespace quorate::tls
