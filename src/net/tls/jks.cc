#include "net/tls/jks.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <openssl/sha.h>
#include <openssl/x509.h>

namespace quorate::tls {
namespace {

constexpr std::string_view kMagic = "\xFE\xED\xFE\xED";
constexpr std::string_view kSalt = "Mighty Aphrodite";  // the salt of the checksum at the file's end
constexpr std::size_t kSumBytes = SHA_DIGEST_LENGTH;

std::string sha1(std::string_view text) {
  std::string sum(kSumBytes, '\0');
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), reinterpret_cast<unsigned char*>(sum.data()));
  return sum;
}

/// Converts to UTF-16BE. Handles only ASCII, which is all that Java's keytool accepts here.
std::string as_java_text(std::string_view password) {
  std::string wide;
  for (const char c : password) {
    wide += {'\0', c};
  }
  return wide;
}

/// Reads big-endian fields from a JKS file. After the first failure, every read returns zero or an empty view.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : bytes_(bytes) {}

  std::uint32_t number(std::size_t size = 4) {
    std::uint32_t value = 0;
    for (const char byte : take(size)) {
      value = value << 8U | static_cast<unsigned char>(byte);
    }
    return value;
  }
  std::string_view take(std::size_t size) {
    ok_ = ok_ && size <= bytes_.size();
    const std::string_view taken = bytes_.substr(0, ok_ ? size : 0);
    bytes_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view text() { return take(number(2)); }
  [[nodiscard]] bool ok() const { return ok_; }

 private:
  std::string_view bytes_;
  bool ok_ = true;
};

Certificate take_certificate(Reader& in, std::uint32_t version) {
  if (version > 1) {
    (void)in.text();  // skip the certificate type, "X.509"
  }
  const std::string_view der = in.take(in.number());
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  return Certificate(d2i_X509(nullptr, &at, static_cast<long>(der.size())));
}

/// Decrypts a private key entry. Returns null if the password is wrong or the key is malformed.
PrivateKey decrypt(std::string_view der, const std::string& password) {
  const auto* at = reinterpret_cast<const unsigned char*>(der.data());
  const std::unique_ptr<X509_SIG, Deleter<&X509_SIG_free>> wrapped(
      d2i_X509_SIG(nullptr, &at, static_cast<long>(der.size())));
  if (wrapped == nullptr) {
    return nullptr;
  }
  const ASN1_OCTET_STRING* content = nullptr;
  X509_SIG_get0(wrapped.get(), nullptr, &content);
  const std::string_view bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(content)),
                               static_cast<std::size_t>(ASN1_STRING_length(content)));
  if (bytes.size() < 2 * kSumBytes) {
    return nullptr;
  }
  std::string key(bytes.substr(kSumBytes, bytes.size() - 2 * kSumBytes));
  std::string sum(bytes.substr(0, kSumBytes));
  for (std::size_t i = 0; i < key.size(); ++i) {
    if (i % kSumBytes == 0) {
      sum = sha1(password + sum);
    }
    key[i] = static_cast<char>(key[i] ^ sum[i % kSumBytes]);
  }
  if (sha1(password + key) != bytes.substr(bytes.size() - kSumBytes)) {
    return nullptr;
  }
  at = reinterpret_cast<const unsigned char*>(key.data());
  return PrivateKey(d2i_AutoPrivateKey(nullptr, &at, static_cast<long>(key.size())));
}

}  // namespace

bool is_jks(std::string_view bytes) { return bytes.starts_with(kMagic); }

Result<KeyStore> read_jks(std::string_view bytes, std::string_view password) {
  const std::string secret = as_java_text(password);
  const std::string_view content = bytes.substr(0, bytes.size() - std::min(bytes.size(), kSumBytes));
  if (sha1(secret + std::string(kSalt) + std::string(content)) != bytes.substr(content.size())) {
    return fail(ErrorCode::invalid, "the password is wrong, or the file is damaged");
  }
  constexpr std::uint32_t kKeyEntry = 1;
  Reader in(content);
  (void)in.take(kMagic.size());
  const std::uint32_t version = in.number();
  KeyStore store;
  for (std::uint32_t left = in.number(); left > 0 && in.ok(); --left) {
    const bool is_key = in.number() == kKeyEntry;
    (void)in.text();
    (void)in.take(8);  // the time when the entry was added
    const std::string_view wrapped = is_key ? in.take(in.number()) : std::string_view();
    const bool is_wanted = is_key && store.key == nullptr;
    if (is_wanted) {
      store.key = decrypt(wrapped, secret);
      if (store.key == nullptr) {
        return fail(ErrorCode::invalid, "its key has a different password or an unsupported format");
      }
    }
    for (std::uint32_t certificates = is_key ? in.number() : 1; certificates > 0 && in.ok(); --certificates) {
      Certificate next = take_certificate(in, version);
      if (next == nullptr) {
        return fail(ErrorCode::invalid, "it contains an unreadable certificate");
      }
      if (is_wanted && store.certificate == nullptr) {
        store.certificate = std::move(next);
      } else if (is_wanted) {
        store.others.push_back(std::move(next));
      } else if (!is_key) {
        store.authorities.push_back(std::move(next));
      }
    }
  }
  return in.ok() ? Result<KeyStore>(std::move(store)) : fail(ErrorCode::invalid, "it is truncated");
}

}  // namespace quorate::tls
