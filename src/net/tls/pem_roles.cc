#include "net/tls/pem_roles.h"

#include <filesystem>
#include <fstream>

namespace quorate::tls {
namespace {

struct PemContent {
  bool has_certificate = false;
  bool has_key = false;
};

PemContent pem_content_of(const std::string& path) {
  PemContent content;
  if (std::error_code error; !std::filesystem::is_regular_file(path, error)) {
    return content;  // a pipe can be read only once
  }
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("-----BEGIN ")) {
      content.has_certificate |= line.contains("CERTIFICATE-----");
      content.has_key |= line.contains("PRIVATE KEY-----");
    }
  }
  return content;
}

}  // namespace

Status check_pem_roles(const std::string& cert_file, const std::string& key_file) {
  const PemContent certificate = pem_content_of(cert_file);
  const PemContent key = pem_content_of(key_file);
  const bool certificate_is_key = certificate.has_key && !certificate.has_certificate;
  const bool key_is_certificate = key.has_certificate && !key.has_key;
  if (certificate_is_key && key_is_certificate) {
    return fail(ErrorCode::invalid,
                "the certificate and its key are swapped: '" + cert_file + "' is the key, and '" + key_file +
                    "' is the certificate",
                "exchange the two settings");
  }
  if (certificate_is_key) {
    return fail(ErrorCode::invalid, "certificate '" + cert_file + "': the file has a private key, but no certificate");
  }
  if (key_is_certificate) {
    return fail(ErrorCode::invalid, "key '" + key_file + "': the file has a certificate, but no private key");
  }
  return {};
}

}  // namespace quorate::tls
