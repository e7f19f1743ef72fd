#include "net/tls/key_store.h"

#include <fstream>
#include <iterator>
#include <memory>

#include <openssl/pkcs12.h>

#include "net/tls/jks.h"

namespace quorate::tls {
namespace {

constexpr int kFirstByteOfDer = 0x30;
constexpr int kFirstByteOfJks = 0xFE;

using Store = std::unique_ptr<PKCS12, Deleter<&PKCS12_free>>;

void free_certificates(STACK_OF(X509) * certificates) { sk_X509_pop_free(certificates, X509_free); }

}  // namespace

bool is_key_store(const std::string& path) {
  const BioOwner file(BIO_new_file(path.c_str(), "rb"));
  unsigned char first = 0;
  if (file == nullptr || BIO_read(file.get(), &first, 1) != 1) {
    return false;
  }
  return first == kFirstByteOfDer || first == kFirstByteOfJks;
}

Result<KeyStore> read_key_store(const std::string& path, const std::string& password) {
  std::ifstream file(path, std::ios::binary);
  const std::string bytes{std::istreambuf_iterator<char>(file), {}};
  if (is_jks(bytes)) {
    Result<KeyStore> read = read_jks(bytes, password);
    if (!read) {
      return fail(ErrorCode::invalid, "'" + path + "' cannot be opened: " + read.error().text);
    }
    return read;
  }
  const auto* at = reinterpret_cast<const unsigned char*>(bytes.data());
  const Store store(d2i_PKCS12(nullptr, &at, static_cast<long>(bytes.size())));
  if (store == nullptr) {
    return fail(ErrorCode::invalid, "'" + path + "' is neither PEM nor PKCS12 nor JKS: " + take_openssl_error());
  }
  EVP_PKEY* key = nullptr;
  X509* certificate = nullptr;
  STACK_OF(X509)* others = nullptr;
  if (PKCS12_parse(store.get(), password.c_str(), &key, &certificate, &others) != 1) {
    return fail(ErrorCode::invalid, "'" + path + "' cannot be opened with its password: " + take_openssl_error());
  }
  KeyStore read{.key = PrivateKey(key), .certificate = Certificate(certificate), .others = {}, .authorities = {}};
  const std::unique_ptr<STACK_OF(X509), Deleter<&free_certificates>> owner(others);
  while (others != nullptr && sk_X509_num(others) > 0) {
    read.others.emplace_back(sk_X509_shift(others));
  }
  if (read.key == nullptr) {
    std::swap(read.others, read.authorities);
  }
  return read;
}

}  // namespace quorate::tls
