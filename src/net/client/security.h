#pragma once
// How a client verifies a node and authenticates itself: etcdctl's flags --cacert, --cert, --key, --insecure-transport,
// --insecure-skip-tls-verify, --user and --password.

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "net/client/login.h"

using SSL = struct ssl_st;  // OpenSSL's types
using SSL_CTX = struct ssl_ctx_st;

namespace quorate::client {

struct Security {
  std::string ca_file;  ///< PEM; empty: the system's CAs
  std::string cert_file;
  std::string key_file;
  /// Use plaintext for an endpoint without https://, unless a certificate or CA is set.
  bool insecure_transport = true;
  bool skip_verify = false;
  std::string own_endpoint;      ///< host:port where this process itself serves; its certificate is not checked
  std::shared_ptr<Login> login;  ///< null: do not log in
  std::string operator_login{};  ///< a NAME:PASSWORD from the members' configuration, sent with each call; may be empty

  /// True if the connection to `endpoint` needs TLS.
  [[nodiscard]] bool applies_to(std::string_view endpoint) const;
};

/// Loads the files into `context`, and makes it verify servers by etcd's rules. Their certificates must be valid for
/// `host`, which must outlive the handshakes.
[[nodiscard]] Status configure_tls(SSL_CTX& context, const Security& security, const std::string& host);
/// Does a TLS handshake for gRPC on a connected socket.
[[nodiscard]] Result<std::shared_ptr<SSL>> secure_socket(int descriptor, const Security& security,
                                                         const std::string& host);

}  // namespace quorate::client
