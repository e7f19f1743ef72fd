#include "net/tls/encoded_chain.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include <openssl/err.h>

#include "net/tls/certificate_chain.h"
#include "net/tls/certificate_rules.h"

namespace quorate::tls {
namespace {

void append_der(const X509& certificate, std::string& to) {
  unsigned char* bytes = nullptr;
  if (const int size = i2d_X509(&certificate, &bytes); size > 0) {
    to.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size));
    OPENSSL_free(bytes);
  }
}

/// Empty if the bytes are malformed.
std::vector<Certificate> decode_chain(ByteView chain) {
  std::vector<Certificate> certificates;
  const auto* at = reinterpret_cast<const unsigned char*>(chain.data());
  for (const unsigned char* const end = at + chain.size(); at < end;) {
    if (certificates.emplace_back(d2i_X509(nullptr, &at, end - at)) == nullptr) {
      return {};
    }
  }
  return certificates;
}

void free_borrowed_stack(STACK_OF(X509) * stack) { sk_X509_free(stack); }

bool has_trusted_issuer(const std::vector<Certificate>& chain, const LoadedFiles& files) {
  const std::unique_ptr<STACK_OF(X509), Deleter<&free_borrowed_stack>> shown(sk_X509_new_null());
  for (const Certificate& certificate : chain) {
    sk_X509_push(shown.get(), certificate.get());
  }
  SSL_CTX* const listener = files.server.get();
  const std::unique_ptr<X509_STORE_CTX, Deleter<&X509_STORE_CTX_free>> check(X509_STORE_CTX_new());
  if (X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(listener), chain.front().get(), shown.get()) != 1) {
    return false;
  }
  // Set up what a handshake would. verify_chain() asks the connection which side it is.
  const Ssl connection(SSL_new(listener));
  SSL_set_accept_state(connection.get());
  X509_STORE_CTX_set_ex_data(check.get(), SSL_get_ex_data_X509_STORE_CTX_idx(), connection.get());
  X509_VERIFY_PARAM* const parameters = X509_STORE_CTX_get0_param(check.get());
  X509_VERIFY_PARAM_set_auth_level(parameters, SSL_CTX_get_security_level(listener));
  return X509_STORE_CTX_set_default(check.get(), "ssl_client") == 1 &&
         X509_VERIFY_PARAM_set1(parameters, SSL_CTX_get0_param(listener)) == 1 &&
         verify_chain(*check, files.settings.common_name_is_host);
}

}  // namespace

std::string encode_chain(const X509& leaf, const STACK_OF(X509) * intermediates) {
  std::string chain;
  append_der(leaf, chain);
  for (int i = 0; i < sk_X509_num(intermediates); ++i) {
    append_der(*sk_X509_value(intermediates, i), chain);
  }
  return chain;
}

Certificate verify_encoded_chain(ByteView chain, const LoadedFiles& files) {
  std::vector<Certificate> certificates = decode_chain(chain);
  const auto is_listed = [&files](const Certificate& one) { return is_revoked(*one, files.revoked); };
  const bool is_accepted = !certificates.empty() && files.server != nullptr &&
                           has_trusted_issuer(certificates, files) && std::ranges::none_of(certificates, is_listed) &&
                           check_allowed(*certificates.front(), files.settings).has_value();
  ERR_clear_error();
  return is_accepted ? std::move(certificates.front()) : nullptr;
}

}  // namespace quorate::tls
