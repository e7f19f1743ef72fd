#include "library/runtime/peer_transport.h"

#include <chrono>
#include <string_view>
#include <utility>

#ifndef QUORATE_WITHOUT_TLS
#include "net/tls/transport.h"
#endif

namespace quorate::library {

Result<std::unique_ptr<PeerTransport>> PeerTransport::make(const v1::Options& options, posix::EventLoop& loop,
                                                           [[maybe_unused]] const Warn& warn) {
  std::unique_ptr<PeerTransport> links(new PeerTransport(loop, std::chrono::seconds(1) + options.election_timeout));
  if (!options.tls) {
    return links;
  }
#ifdef QUORATE_WITHOUT_TLS
  return fail(ErrorCode::invalid,
              "Options::tls is set, but this library was built without OpenSSL; build it with -DQUORATE_TLS=ON");
#else
  auto credentials = tls::Credentials::load({.cert_file = options.tls->certificate,
                                             .key_file = options.tls->key,
                                             .trusted_ca_file = options.tls->authority,
                                             .client_cert_auth = true,
                                             .identifies_members = true});
  if (!credentials) {
    return fail(ErrorCode::invalid, "Options::tls: " + credentials.error().text);
  }
  const auto rejected = [warn](std::string_view remote, std::string_view reason) {
    warn("rejected a TLS connection from " + std::string(remote) + ": " + std::string(reason));
  };
  const auto bad_files = [warn](std::string_view reason) {
    warn("the changed files of Options::tls cannot be used, so the previous ones remain in use: " +
         std::string(reason));
  };
  const auto expired = [warn](std::string_view file) {
    warn("the certificate '" + std::string(file) + "' has expired, so the other members reject it; renew it");
  };
  auto secure = std::make_unique<tls::TlsTransport>(loop, links->tcp_, std::move(*credentials),
                                                    tls::Reports{rejected, bad_files, expired});
  secure->treat_plain_addresses({.connects_with_tls = true, .accepts_tls = true, .accepts_plaintext = false});
  links->tls_ = std::move(secure);
  return links;
#endif
}

}  // namespace quorate::library
