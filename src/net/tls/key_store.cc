#include "net/tls/key_store.h"

#include <memory>

#include <openssl/err.h>
#include <openssl/pkcs12.h>

#include "net/tls/jks.h"

namespace quorate::tls {
namespace {

using Store = std::unique_ptr<PKCS12, Deleter<&PKCS12_free>>;

void free_certificates(STACK_OF(X509) * certificates) { sk_X509_pop_free(certificates, X509_free); }

}  // namespace

std::optional<Result<KeyStore>> parse_key_store(std::string_view bytes, const std::string& password) {
  if (is_jks(bytes)) {
    return read_jks(bytes, password);
  }
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  const Store store(d2i_PKCS12(nullptr, &at, static_cast<long>(bytes.size())));
  if (store == nullptr) {
    ERR_clear_error();
    return std::nullopt;
  }
  EVP_PKEY* key = nullptr;
  X509* certificate = nullptr;
  STACK_OF(X509)* others = nullptr;
  if (PKCS12_parse(store.get(), password.c_str(), &key, &certificate, &others) != 1) {
    return fail(ErrorCode::invalid, "the store cannot be opened with its password: " + take_openssl_error());
  }
  KeyStore read{.key = PrivateKey(key), .certificate = Certificate(certificate), .others = {}, .authorities = {}};
  const std::unique_ptr<STACK_OF(X509), Deleter<&free_certificates>> owner(others);
  while (others != nullptr && sk_X509_num(others) > 0) {
    read.others.emplace_back(sk_X509_shift(others));
  }
  if (read.key == nullptr) {
    std::swap(read.others, read.authorities);
  }
  return Result<KeyStore>(std::move(read));
}

}  // namespace quorate::tls
