#include "net/tls/system_authorities.h"

#include <cstdlib>
#include <initializer_list>

#include <openssl/x509.h>
#include <unistd.h>

namespace quorate::tls {
namespace {

std::string variable_or_first_readable(const char* variable, std::initializer_list<const char*> paths) {
  if (const char* const value = ::secure_getenv(variable); value != nullptr && *value != 0) {
    return value;
  }
  for (const char* path : paths) {
    if (::access(path, R_OK) == 0) {
      return path;
    }
  }
  return "";
}

}  // namespace

SystemAuthorities find_system_authorities() {
  const std::initializer_list<const char*> files = {
      "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch, and Alpine with ca-certificates
      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // RHEL and Fedora
      "/etc/pki/tls/certs/ca-bundle.crt",                   // their older name
      "/etc/ssl/ca-bundle.pem",                             // SUSE
      "/etc/ssl/cert.pem",                                  // Alpine
      X509_get_default_cert_file()};
  return {.file = variable_or_first_readable("SSL_CERT_FILE", files),
          .directories = variable_or_first_readable("SSL_CERT_DIR", {"/etc/ssl/certs", X509_get_default_cert_dir()})};
}

}  // namespace quorate::tls
