#pragma once
// The client side of DIGEST-MD5 (RFC 2831), for tests.

#include <string>

#include <openssl/evp.h>

#include "base/text.h"

namespace quorate::zookeeper::testing {

struct DigestMd5Client {
  std::string nonce = "nonce";
  std::string password = "secret";
  std::string uri = "zookeeper/zk-sasl-md5";

  /// The response of the user alice to the server's challenge, with a correct proof.
  [[nodiscard]] std::string response() const {
    const std::string key = bytes_to_hex(md5(md5("alice:zk-sasl-md5:" + password) + ":" + nonce + ":cn"));
    const std::string proof = md5(key + ":" + nonce + ":00000001:cn:auth:" + bytes_to_hex(md5("AUTHENTICATE:" + uri)));
    return "username=alice,realm=zk-sasl-md5,nonce=" + nonce + ",nc=00000001,cnonce=cn,digest-uri=" + uri +
           ",response=" + bytes_to_hex(proof);
  }

  [[nodiscard]] static std::string md5(const std::string& text) {
    std::string sum(16, '\0');
    EVP_Digest(text.data(), text.size(), reinterpret_cast<unsigned char*>(sum.data()), nullptr, EVP_md5(), nullptr);
    return sum;
  }
};

}  // namespace quorate::zookeeper::testing
