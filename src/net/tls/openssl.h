#pragma once
// Smart pointers for OpenSSL objects, and OpenSSL errors as text.

#include <memory>
#include <string>

#include <openssl/ssl.h>
#include <openssl/x509.h>

namespace quorate::tls {

template <auto Free>
struct Deleter {
  template <class Object>
  void operator()(Object* object) const {
    Free(object);
  }
};

using SslContext = std::unique_ptr<SSL_CTX, Deleter<&SSL_CTX_free>>;
using Ssl = std::unique_ptr<SSL, Deleter<&SSL_free>>;
using Certificate = std::unique_ptr<X509, Deleter<&X509_free>>;
using RevocationList = std::unique_ptr<X509_CRL, Deleter<&X509_CRL_free>>;
using PrivateKey = std::unique_ptr<EVP_PKEY, Deleter<&EVP_PKEY_free>>;
using BioOwner = std::unique_ptr<BIO, Deleter<&BIO_free>>;

/// Returns the reason for the last failure on this thread, and clears the error queue.
[[nodiscard]] std::string take_openssl_error();

}  // namespace quorate::tls
