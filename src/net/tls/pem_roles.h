#pragma once
// Recognizes a certificate and a key that were given in each other's place, for which OpenSSL says only "PEM lib".

#include <string>

#include "base/result.h"

namespace quorate::tls {

/// Fails if one of the files has only what belongs in the other. Any other defect is left to OpenSSL. Reads the files.
[[nodiscard]] Status check_pem_roles(const std::string& cert_file, const std::string& key_file);

}  // namespace quorate::tls
