#include "net/client/security.h"

#include <csignal>
#include <memory>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/text.h"
#include "env/address.h"
#include "net/tls/certificate_chain.h"
#include "net/tls/certificate_files.h"
#include "net/tls/certificate_rules.h"

namespace quorate::client {
namespace {

std::string last_openssl_error() {
  return ERR_peek_last_error() == 0 ? "the connection ended" : tls::take_openssl_error();
}

Status use_files(SSL_CTX& context, const Security& security) {
  if (!security.skip_verify) {
    QUORATE_TRY(tls::use_authorities(context, security.ca_file, ""));
    SSL_CTX_set_verify(&context, SSL_VERIFY_PEER, nullptr);
  }
  if (security.cert_file.empty() != security.key_file.empty()) {
    return fail(ErrorCode::invalid, "--cert and --key must be given together");
  }
  return security.cert_file.empty() ? Status()
                                    : tls::use_certificate(context, security.cert_file, security.key_file, "");
}

/// OpenSSL's certificate verification callback. `host` points to a std::string with the host that the server's
/// certificate must be valid for.
int verify_server(X509_STORE_CTX* chain, void* host) {
  if (!tls::verify_chain(*chain, /*common_name_is_host=*/false)) {
    return 0;
  }
  if (!tls::is_valid_for(*X509_STORE_CTX_get0_cert(chain), *static_cast<const std::string*>(host), false)) {
    X509_STORE_CTX_set_error(chain, X509_V_ERR_HOSTNAME_MISMATCH);
    return 0;
  }
  return 1;
}

/// Sets the server name indication (SNI), unless `host` is an IP address.
void announce_host(SSL& ssl, std::string host) {
  if (!env::is_ip(host)) {
    SSL_ctrl(&ssl, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data());
  }
}

}  // namespace

bool Security::applies_to(std::string_view endpoint) const {
  if (const std::string_view scheme = env::scheme_of(endpoint); !scheme.empty()) {
    return equals_ignore_case(scheme, "https");
  }
  return !ca_file.empty() || !cert_file.empty() || !insecure_transport;
}

Status configure_tls(SSL_CTX& context, const Security& security, const std::string& host) {
  SSL_CTX_set_min_proto_version(&context, TLS1_2_VERSION);
  // The verify callback keeps a pointer to `host`. Without renegotiation, it cannot run after the handshake.
  SSL_CTX_set_options(&context, SSL_OP_NO_RENEGOTIATION);
  if (!security.skip_verify) {
    SSL_CTX_set_cert_verify_callback(&context, verify_server, const_cast<std::string*>(&host));
  }
  return use_files(context, security);
}

Result<std::shared_ptr<SSL>> secure_socket(int descriptor, const Security& security, const std::string& host) {
  // OpenSSL writes without MSG_NOSIGNAL, so a write to a closed connection would kill the process.
  if (struct sigaction now{}; ::sigaction(SIGPIPE, nullptr, &now) == 0 && now.sa_handler == SIG_DFL) {
    std::signal(SIGPIPE, SIG_IGN);
  }
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()), &SSL_CTX_free);
  QUORATE_TRY(configure_tls(*context, security, host));
  std::shared_ptr<SSL> ssl(SSL_new(context.get()), &SSL_free);
  if (!security.skip_verify) {
    announce_host(*ssl, host);
  }
  constexpr unsigned char kProtocols[] = {2, 'h', '2'};
  SSL_set_alpn_protos(ssl.get(), kProtocols, sizeof kProtocols);
  SSL_set_fd(ssl.get(), descriptor);
  if (const int result = SSL_connect(ssl.get()); result != 1) {
    if (SSL_get_error(ssl.get(), result) == SSL_ERROR_WANT_READ) {  // the socket's timeout
      return fail(ErrorCode::no_response, "the server did not respond");
    }
    const long verdict = SSL_get_verify_result(ssl.get());
    const bool is_plaintext = ERR_GET_REASON(ERR_peek_error()) == SSL_R_WRONG_VERSION_NUMBER;
    const std::string reason = last_openssl_error();
    if (is_plaintext) {
      return fail(ErrorCode::io, "the port does not use TLS: omit https://, --cacert and --cert");
    }
    if (verdict == X509_V_ERR_HOSTNAME_MISMATCH) {
      return fail(ErrorCode::io, "the server's certificate is not valid for " + host);
    }
    return fail(ErrorCode::io, verdict == X509_V_OK ? reason : tls::explain_verify_result(verdict));
  }
  return ssl;
}

}  // namespace quorate::client
