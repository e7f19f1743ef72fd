#pragma once
// Reads certificates and keys from files: PEM, PKCS12 or JKS. The parsers decide which format a file has.
//
// Like Go's encoding/pem, the PEM reader skips text around the blocks, and blank lines. Each file is read once, so it
// may be a pipe. An error names the file and the cause. Blocking.

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "net/tls/openssl.h"
#include "net/tls/settings.h"

namespace quorate::tls {

/// The paths of all files that the settings name.
[[nodiscard]] std::vector<std::string> files_of(const Settings& settings);

/// True if one of these files is a pipe or a device, so that it can be read only once.
[[nodiscard]] bool has_pipe(const Settings& settings);

/// A text made of the files' metadata, which changes when one of them is written, replaced or deleted.
[[nodiscard]] std::string fingerprint_of_files(const std::vector<std::string>& paths);

/// A reader for OpenSSL's PEM functions, on a copy of `bytes` that is free of what editors and mail programs add.
[[nodiscard]] BioOwner pem_reader(std::string_view bytes);

/// The trusted certificates of a file; at least one. `password` decrypts a key store.
[[nodiscard]] Result<std::vector<Certificate>> read_authorities(const std::string& path, const std::string& password);

/// Makes `context` present a certificate with its chain. `key_file` is not read if `cert_file` is a key store.
[[nodiscard]] Status use_certificate(SSL_CTX& context, const std::string& cert_file, const std::string& key_file,
                                     const std::string& password);

/// Makes `context` trust the certificates of `ca_file`, or the system's if it is empty. Like Go, it also accepts an
/// intermediate certificate as a root. A server sends their names, so that clients can choose their certificate.
[[nodiscard]] Status use_authorities(SSL_CTX& context, const std::string& ca_file, const std::string& password);

}  // namespace quorate::tls
