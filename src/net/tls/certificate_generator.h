#pragma once
// Generates keys and certificates, for --auto-tls and for tests.

#include <chrono>
#include <string>
#include <vector>

#include "base/result.h"
#include "net/tls/openssl.h"

namespace quorate::tls {

struct CertificateRequest {
  std::string common_name;  ///< empty: none
  std::string organization = "quorate";
  std::vector<std::string> hosts;  ///< names and addresses
  std::chrono::seconds begins_in{0};
  std::chrono::seconds valid_for{std::chrono::hours(24)};
  long serial = 0;  ///< 0: a random one
  bool is_ca = false;
  std::string usage = "serverAuth,clientAuth";
};

struct KeyAndCertificate {
  PrivateKey key;
  Certificate certificate;

  [[nodiscard]] std::string key_pem() const;
  [[nodiscard]] std::string certificate_pem() const;
};

/// The certificate is signed by `issuer`, or self-signed if that is null.
[[nodiscard]] Result<KeyAndCertificate> make_certificate(const CertificateRequest& request,
                                                         const KeyAndCertificate* issuer = nullptr);

/// Writes cert.pem and key.pem into `directory`, unless both exist and the certificate has not expired. Creates the
/// directory if needed. etcd uses the same file names.
[[nodiscard]] Status ensure_self_signed(const std::string& directory, const CertificateRequest& request);

}  // namespace quorate::tls
