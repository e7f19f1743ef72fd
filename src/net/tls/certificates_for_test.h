#pragma once
// Certificate files for tests, in a directory that is removed with the object.

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <string>
#include <utility>

#include <openssl/pem.h>

#include "base/assert.h"
#include "net/tls/certificate_generator.h"
#include "net/tls/settings.h"

namespace quorate::tls {

class CertificateFolder {
 public:
  CertificateFolder() {
    std::string name = std::filesystem::temp_directory_path() / "quorate-tls-XXXXXX";
    QUORATE_ASSERT(::mkdtemp(name.data()) != nullptr, "a directory for the test");
    path_ = name;
    authority = make_authority("first");
    write("ca.pem", authority.certificate_pem());
    issue("server", {.hosts = {"127.0.0.1", "localhost"}});
    issue("client", {.common_name = "root"});
  }
  ~CertificateFolder() { std::filesystem::remove_all(path_); }
  CertificateFolder(const CertificateFolder&) = delete;
  CertificateFolder& operator=(const CertificateFolder&) = delete;

  [[nodiscard]] static KeyAndCertificate make_authority(const std::string& name) {
    return *make_certificate({.common_name = name, .is_ca = true});
  }
  /// Writes NAME.pem and NAME-key.pem.
  void issue(const std::string& name, const CertificateRequest& request) const {
    const KeyAndCertificate made = *make_certificate(request, &authority);
    write(name + ".pem", made.certificate_pem());
    write(name + "-key.pem", made.key_pem());
  }
  void write(const std::string& name, const std::string& text) const {
    std::ofstream(path(name) + ".new") << text;
    std::filesystem::rename(path(name) + ".new", path(name));
  }
  /// A revocation list in PEM with one serial number, signed by the CA.
  void revoke(const std::string& name, long serial) const {
    const RevocationList list(X509_CRL_new());
    X509_CRL_set_issuer_name(list.get(), X509_get_subject_name(authority.certificate.get()));
    const std::unique_ptr<ASN1_TIME, Deleter<&ASN1_TIME_free>> now(X509_gmtime_adj(nullptr, 0));
    X509_CRL_set1_lastUpdate(list.get(), now.get());
    X509_REVOKED* const entry = X509_REVOKED_new();
    const std::unique_ptr<ASN1_INTEGER, Deleter<&ASN1_INTEGER_free>> number(ASN1_INTEGER_new());
    ASN1_INTEGER_set(number.get(), serial);
    X509_REVOKED_set_serialNumber(entry, number.get());
    X509_REVOKED_set_revocationDate(entry, now.get());
    X509_CRL_add0_revoked(list.get(), entry);
    X509_CRL_sign(list.get(), authority.key.get(), EVP_sha256());
    std::FILE* const file = std::fopen(path(name).c_str(), "w");
    PEM_write_X509_CRL(file, list.get());
    std::fclose(file);
  }

  [[nodiscard]] std::string path(const std::string& name) const { return path_ + "/" + name; }
  [[nodiscard]] Settings server() const {
    return {.cert_file = path("server.pem"), .key_file = path("server-key.pem")};
  }
  /// Also requests client certificates.
  [[nodiscard]] Settings strict_server() const {
    Settings settings = server();
    settings.trusted_ca_file = path("ca.pem");
    settings.client_cert_auth = true;
    return settings;
  }
  [[nodiscard]] Settings client(const std::string& name = "client") const {
    return {.cert_file = path(name + ".pem"), .key_file = path(name + "-key.pem"), .trusted_ca_file = path("ca.pem")};
  }
  [[nodiscard]] Settings client_without_certificate() const { return {.trusted_ca_file = path("ca.pem")}; }

  KeyAndCertificate authority;

 private:
  std::string path_;
};

}  // namespace quorate::tls
